using RaftQueue.Consensus;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// Makes a leader wait for followers that apply steps of background work more slowly than they receive them. Such a follower
/// would otherwise fall further behind with every step, and delay the requests that it receives. Owned by the replica loop.
/// </summary>
internal sealed class FollowerSteps
{
    // The wait is bounded, so that the work finishes however slow a follower is.
    private const long MaxWaitMicroseconds = 100_000;

    // A follower that has not reported for this long is down or stalled, and is not awaited.
    private const long SilentMicroseconds = 1_000_000;

    private readonly Dictionary<NodeId, (List<LogIndex> Unreported, long ReportedAtMicroseconds)> _followers = [];
    private long _proposedAtMicroseconds;

    /// <summary>
    /// Returns the monotonic time until which the next step waits, or 0 if no follower is behind. A follower is behind if it has
    /// acknowledged two steps that it has not reported as applied. Acknowledgements and reports cross the same network, so a
    /// follower that is merely distant is not behind.
    /// </summary>
    public long WaitUntilMicroseconds(RaftNode raft)
    {
        foreach (PeerProgress peer in raft.DescribePeers())
        {
            if (_followers.GetValueOrDefault(peer.Id).Unreported is [_, var second, ..] && second <= peer.Match)
                return _proposedAtMicroseconds + MaxWaitMicroseconds;
        }

        return 0;
    }

    public void Proposed(LogIndex step, long nowMicroseconds)
    {
        _proposedAtMicroseconds = nowMicroseconds;
        foreach ((NodeId follower, (List<LogIndex> unreported, long reportedAtMicroseconds)) in _followers)
        {
            if (nowMicroseconds - reportedAtMicroseconds < SilentMicroseconds)
                unreported.Add(step);
            else
                _followers.Remove(follower);
        }
    }

    public void Applied(NodeId follower, LogIndex step, long nowMicroseconds)
    {
        List<LogIndex> unreported = _followers.GetValueOrDefault(follower).Unreported ?? [];
        unreported.RemoveAll(index => index <= step);
        _followers[follower] = (unreported, nowMicroseconds);
    }
}
