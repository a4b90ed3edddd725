using RaftQueue.Primitives;

namespace RaftQueue.Consensus;

/// <summary>
/// Leadership transfer (Raft thesis 3.10). Proposals are rejected, for a limited time, while the successor catches up and is
/// asked to campaign.
/// </summary>
internal sealed class LeadershipTransfer(NodeState state, Messages messages, LeaderReplication replication)
{
    /// <summary>
    /// A transfer may take this many commit times in addition to an election timeout: up to two syncs for the successor's last
    /// entries, and two for its vote.
    /// </summary>
    private const int AllowedCommits = 4;

    private NodeId _to;
    private bool _timeoutNowSent;

    public bool IsRunning => !_to.IsNone;

    public long DeadlineMs { get; private set; } = long.MaxValue;

    /// <summary>
    /// Starts a transfer, or redirects the current one to another node. Returns false if no voter can take over.
    /// </summary>
    public bool Begin(NodeId to)
    {
        if (to.IsNone)
            to = BestSuccessor();
        if (to.IsNone || to == state.Self || !IsEligible(to))
            return false;
        if (_to == to)
            return true;
        _to = to;
        _timeoutNowSent = false;
        DeadlineMs = state.NowMs + state.Options.ElectionTimeoutMs + (AllowedCommits * state.CommitTimer.Times.MinMs);
        Advance();
        return true;
    }

    public void End()
    {
        _to = NodeId.None;
        _timeoutNowSent = false;
        DeadlineMs = long.MaxValue;
    }

    /// <summary>Sends TimeoutNow as soon as the successor has the entire log.</summary>
    public void Advance()
    {
        if (_to.IsNone)
            return;
        if (!IsEligible(_to))
        {
            End();
            return;
        }

        if (_timeoutNowSent || replication.PeerOf(_to)!.Match != state.Log.LastIndex)
            return;
        messages.TimeoutNow(_to);
        _timeoutNowSent = true;
    }

    /// <summary>Aborts a transfer that has timed out, so that proposals are accepted again.</summary>
    public void Tick()
    {
        if (state.NowMs >= DeadlineMs)
            End();
    }

    /// <summary>
    /// Chooses the next leader: the most up-to-date voter that has responded recently, preferring voters that have reported no
    /// problem such as a stalled or full disk. Returns <c>NodeId.None</c> if no voter has responded.
    /// </summary>
    public NodeId BestSuccessor()
    {
        Progress? best = null;
        foreach (Progress peer in replication.Peers)
        {
            bool heard = peer.LastHeardMs >= 0 && state.NowMs - peer.LastHeardMs <= state.Options.ElectionTimeoutMs;
            if (heard && IsEligible(peer.Id) && (best is null || IsBetter(peer, best)))
                best = peer;
        }

        return best?.Id ?? NodeId.None;
    }

    private static bool IsBetter(Progress peer, Progress best)
    {
        bool fit = !peer.IsLogStalled && !peer.IsUnfit;
        bool bestFit = !best.IsLogStalled && !best.IsUnfit;
        return fit == bestFit ? peer.Match > best.Match : fit;
    }

    private bool IsEligible(NodeId id) =>
        replication.PeerOf(id) is not null && state.Members!.Voters.Any(voter => voter.Id == id);
}
