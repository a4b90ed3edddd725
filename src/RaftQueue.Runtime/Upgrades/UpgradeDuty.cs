using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// On a shard's leader, raises the shard's cluster version. The upgrade is decided once the first shard has the new version; the
/// other shards then follow without a request, so that an interrupted upgrade completes. Runs on the replica loop.
/// </summary>
internal sealed class UpgradeDuty(ShardReplica replica, NodeShared node)
{
    private const long PollMicroseconds = 2_000_000;
    private const long MaxPollMicroseconds = 16 * PollMicroseconds;
    private const long AutomaticSpacingMicroseconds = 100_000;

    private (Term Term, LogIndex Index) _proposed;
    private Poll? _poll;
    private ulong _lastPollNumber = node.FirstNumber;
    private long _pollMicroseconds = PollMicroseconds;
    private ulong _lastShorterPollNumber = node.FirstNumber;
    private long _nextAutomaticAt;

    /// <summary>
    /// The version for the first entry of a new cluster: the newest that all members support. A member that is down counts
    /// with the release that it last ran, which is known because every member responded to the bootstrap.
    /// </summary>
    public byte InitialVersion =>
        replica.Raft.Membership!.Voters.Min(voter => replica.Loop.Peers.LastMaxClusterVersionOf(voter.Id));

    /// <summary>
    /// Proposes the version that another shard has, or that all members have confirmed. Called in every iteration while this
    /// node leads.
    /// </summary>
    public void Run(long nowMicroseconds)
    {
        AppliedView applied = replica.Link.Applied;
        byte version = node.HighestClusterVersion;
        if (OpenPoll(nowMicroseconds) is { } poll && AllMembersSupport(poll.Version) && !Unconfirmed(poll).Any())
            version = Math.Max(version, poll.Version);
        if (version <= applied.ClusterVersion || MayRise(applied) || !replica.Proposals.CanProposeAlone)
            return;
        _poll = null;
        _proposed = (replica.Raft.Term, replica.Raft.LastIndex.Next);
        // With a checkpoint at the upgrade, the previous release refuses the data directory before it joins the cluster.
        replica.Proposals.ProposeAlone(CommandType.Checkpoint, CommandBodies.Empty, nowMicroseconds, version);
    }

    /// <summary>
    /// Advances an upgrade to <paramref name="version"/> by one step. The caller repeats it until it is done. A call that returns
    /// <see cref="ClusterChangeResult.NoLeader"/> or <see cref="ClusterChangeResult.Unsupported"/> raises nothing.
    /// </summary>
    public ClusterChangeResult Raise(byte version, long nowMicroseconds)
    {
        AppliedView applied = replica.Link.Applied;
        if (applied.ClusterVersion >= version)
            return ClusterChangeResult.Done;
        if (applied.Term != replica.Raft.Term)
            return ClusterChangeResult.NoLeader;
        if (MayRise(applied) || version <= node.HighestClusterVersion)
            return ClusterChangeResult.InProgress;
        if (!AllMembersSupport(version) || IsAnyMemberSilent(nowMicroseconds / 1000))
        {
            _poll = null; // an earlier request must not complete after the operator has seen a rejection
            return ClusterChangeResult.Unsupported;
        }

        // A connection can outlive the process that sent its handshake, so every member must also respond now.
        if (OpenPoll(nowMicroseconds) is not { } poll || poll.Version != version)
            _poll = poll = new Poll(++_lastPollNumber, version, nowMicroseconds + _pollMicroseconds);
        foreach (NodeId member in Unconfirmed(poll))
            NodeMessageCodec.Send(node, member, replica.Shard, NodeMessageKind.UpgradePoll, poll.Number);
        return ClusterChangeResult.InProgress;
    }

    /// <summary>
    /// Starts the upgrade to <see cref="ClusterVersions.Automatic"/> as soon as all members support it, with the checks of an
    /// operator's request. Called before <see cref="Run"/>.
    /// </summary>
    public void RaiseAutomatically(long nowMicroseconds)
    {
        bool isNeeded = replica.Shard.Value == 0 && replica.Link.Applied.ClusterVersion < ClusterVersions.Automatic;
        // An open poll may be that of an operator's request for a later version, and must not be replaced.
        if (!isNeeded || nowMicroseconds < _nextAutomaticAt || OpenPoll(nowMicroseconds) is not null)
            return;
        if (Raise(ClusterVersions.Automatic, nowMicroseconds) == ClusterChangeResult.Unsupported)
            _nextAutomaticAt = nowMicroseconds + AutomaticSpacingMicroseconds;
    }

    /// <summary>Responds to a leader's poll. The handshake of the connection states which versions this node supports.</summary>
    public void OnPoll(NodeId leader, ulong number) =>
        NodeMessageCodec.Send(node, leader, replica.Shard, NodeMessageKind.UpgradePollReply, number);

    public void OnPollResponse(NodeId peer, ulong number)
    {
        if (OpenPoll(node.Clock.MonotonicMicroseconds) is { } poll && poll.Number == number)
        {
            poll.Confirmed.Add(peer);
        }
        else if (_poll is not null && number > _lastShorterPollNumber && !_poll.Confirmed.Contains(peer))
        {
            // The member is running, but needs longer than the poll allowed.
            _lastShorterPollNumber = _lastPollNumber;
            _pollMicroseconds = Math.Min(2 * _pollMicroseconds, MaxPollMicroseconds);
        }
    }

    /// <summary>Whether an entry that raises the version, including an earlier leader's, may be waiting to be applied.</summary>
    private bool MayRise(AppliedView applied) =>
        applied.Term != replica.Raft.Term || (_proposed.Term == replica.Raft.Term && _proposed.Index > applied.Index);

    /// <summary>Whether a member has hung for so long that it is rejected without waiting for its response to a poll.</summary>
    private bool IsAnyMemberSilent(long nowMs) =>
        replica.Raft.DescribePeers().Any(peer => peer.LastHeardMs >= 0 && nowMs - peer.LastHeardMs > MaxSilenceMs);

    private long MaxSilenceMs => Math.Max(PollMicroseconds / 1000, node.Options.ElectionTimeoutMs);

    private Poll? OpenPoll(long nowMicroseconds) => nowMicroseconds < _poll?.EndsAtMicroseconds ? _poll : null;

    private IEnumerable<NodeId> Unconfirmed(Poll poll) => Members().Where(id => id != node.Self && !poll.Confirmed.Contains(id));

    /// <summary>A disconnected member does not count as supporting the version, because it may have been downgraded.</summary>
    private bool AllMembersSupport(byte version) =>
        replica.Loop.Shards.All(static shard => shard.Raft.Membership is not null)
        && Members().All(member => MaxVersionOf(member) >= version);

    private IEnumerable<NodeId> Members() =>
        replica
            .Loop.Shards.Select(static shard => shard.Raft.Membership!)
            .SelectMany(static membership => membership.Voters.Concat(membership.Learners).Concat(membership.Outgoing))
            .Select(static member => member.Id)
            .Distinct();

    private byte MaxVersionOf(NodeId member) =>
        member == node.Self
            ? node.Options.MaxClusterVersion
            : replica.Loop.Peers.HandshakeOf(member)?.MaxClusterVersion ?? ClusterVersions.None;

    /// <summary>A check that the members are running, and the members that have responded to it.</summary>
    private sealed record Poll(ulong Number, byte Version, long EndsAtMicroseconds)
    {
        public HashSet<NodeId> Confirmed { get; } = [];
    }
}
