using System.Runtime.InteropServices;
using RaftQueue.Consensus;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.TestKit;

namespace RaftQueue.Simulation;

/// <summary>
/// Determines whether another node could replace a leader whose log writer or apply loop hangs. It uses the simulator's knowledge
/// (running loops, open links, durable entries), not what nodes report. A leader that cannot be replaced need not step down.
/// </summary>
internal sealed class Rivals(SimulatedCluster cluster)
{
    /// <summary>
    /// For how many election timeouts a stalled leader may keep its leadership while a voter is unreachable. That voter might
    /// be able to lead, so after this time the leader must step down to let it try.
    /// </summary>
    private const long SilenceTimeouts = 10;

    /// <summary>
    /// A leader notices that a voter is unreachable one election timeout after its last response, plus this time for messages in
    /// flight.
    /// </summary>
    private const long InFlightMicroseconds = 50_000;

    /// <summary>
    /// A follower that lacks some of the leader's entries counts as a possible successor only if its durable index advanced
    /// within this time.
    /// </summary>
    private const long StoredMicroseconds = 100_000;

    /// <summary>
    /// The extra time that the simulator allows a stalled leader for stepping down if the network loses or delays messages.
    /// </summary>
    private const long BadNetworkMicroseconds = 2_000_000;

    private readonly Dictionary<(NodeId Leader, ShardId), long> _noneUntil = [];
    private readonly Dictionary<(NodeId Leader, ShardId), long> _tooFewUntil = [];
    private readonly Dictionary<(NodeId Leader, NodeId Other), long> _reachedAt = [];
    private readonly Dictionary<(NodeId, ShardId), (LogIndex Durable, long At)> _stored = [];

    /// <summary>
    /// Returns the time since which a stalled leader has had a reason to step down: another voter could lead, or one has been
    /// unreachable for too long. Returns null if it has no such reason. Call this after every step of the leader. All times are
    /// on the simulator's clock, not a node's.
    /// </summary>
    public long? Since(SimulatedNode leader, ShardReplica replica, long stalledSince, long now)
    {
        long timeout = leader.Node!.Parts.Shared.Options.ElectionTimeoutMs * 1000L;
        bool someAble = false;
        long? silent = null;
        foreach (SimulatedNode other in cluster.Nodes)
        {
            if (other == leader || replica.Raft.Membership?.IsVoter(other.Id) != true)
                continue;
            if (!IsReachable(leader, other))
            {
                long noticed = _reachedAt.GetValueOrDefault((leader.Id, other.Id)) + timeout + InFlightMicroseconds;
                long lost = Math.Max(stalledSince, noticed);
                silent = Math.Min(silent ?? long.MaxValue, lost);
                continue;
            }

            _reachedAt[(leader.Id, other.Id)] = now;
            someAble |= CanLead(leader, replica, other, now);
        }

        (NodeId, ShardId) key = (leader.Id, replica.Shard);
        if (!someAble)
            _noneUntil[key] = now;
        if (!MayStoreVotes(leader, replica))
            _tooFewUntil[key] = now;
        long? able = someAble ? Math.Max(stalledSince, _noneUntil.GetValueOrDefault(key)) + NetworkAllowanceMicroseconds : null;
        long? soonest = Earlier(able, silent + (SilenceTimeouts * timeout));
        return soonest is { } since ? Math.Max(since, _tooFewUntil.GetValueOrDefault(key) + NetworkAllowanceMicroseconds) : null;
    }

    private long NetworkAllowanceMicroseconds =>
        cluster.Network.Conditions is { LossPercent: 0, LatePerMille: 0, BytesPerMs: 0 } ? 0 : BadNetworkMicroseconds;

    private static long? Earlier(long? one, long? other) => one is null || other < one ? other : one;

    private bool IsReachable(SimulatedNode leader, SimulatedNode other) =>
        other is { IsRunning: true, IsPaused: false }
        && cluster.Network.IsConnected(leader.Id, other.Id)
        && !cluster.Network.IsCut(leader.Id, other.Id)
        && !cluster.Network.IsCut(other.Id, leader.Id);

    /// <summary>
    /// Returns whether a majority of the voters might be able to persist a vote, which an election requires. Unreachable nodes
    /// are assumed to have working disks. A joint membership needs a majority of both the old and the new voters.
    /// </summary>
    private bool MayStoreVotes(SimulatedNode leader, ShardReplica replica)
    {
        MembershipRecord membership = replica.Raft.Membership!;
        return MayStoreVotes(leader, membership.Voters) && (!membership.IsJoint || MayStoreVotes(leader, membership.Outgoing));
    }

    private bool MayStoreVotes(SimulatedNode leader, IReadOnlyList<MemberInfo> voters)
    {
        int storing = voters.Count(voter =>
            cluster[voter.Id.Value] is var node && ((node != leader && !IsReachable(leader, node)) || CanStore(node))
        );
        return storing > voters.Count / 2;
    }

    private static bool CanStore(SimulatedNode node) =>
        node.Loops!.StalledSince(Loop.Log) is null && node.Disk is { CapacityBytes: null, Broken: BrokenParts.None };

    private bool CanLead(SimulatedNode leader, ShardReplica replica, SimulatedNode other, long now)
    {
        ShardReplica rival = other.Node!.Parts.Replica.Shard(replica.Shard);
        ref (LogIndex Durable, long At) stored = ref CollectionsMarshal.GetValueRefOrAddDefault(
            _stored,
            (other.Id, replica.Shard),
            out _
        );
        if (stored.Durable != rival.Raft.DurableIndex)
            stored = (rival.Raft.DurableIndex, now);
        bool runs = other.Loops!.StalledSince(Loop.Apply) is null && CanStore(other);
        bool isOpen = IsOpen(leader.Id, other.Id, now) && IsOpen(other.Id, leader.Id, now);
        bool isNamed = replica.Raft.Membership!.Contains(other.Id, other.Node.Parts.Shared.Incarnation);
        return runs
            && isOpen
            && isNamed
            && stored.Durable >= replica.Raft.CommitIndex
            && (stored.Durable >= replica.Raft.LastIndex || now - stored.At <= StoredMicroseconds);
    }

    private bool IsOpen(NodeId from, NodeId to, long now) =>
        cluster.Network.Path(from, to) is { LosesKind: null } path && path.CloggedUntil <= now;
}
