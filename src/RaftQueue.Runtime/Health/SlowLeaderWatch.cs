using RaftQueue.Consensus;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// Moves a shard's leadership away from this node when it is stalled or slow and another voter is not. Leadership moves for
/// slowness at most once a minute, because under overload every node is slow in turn, and each election adds an outage. A leader
/// that hangs is replaced regardless. Owned by the replica loop.
/// </summary>
internal sealed class SlowLeaderWatch(ShardReplica replica, NodeShared node)
{
    private const long CooldownMs = 60_000;

    /// <summary>For how many election timeouts the leader may be behind a peer in applying entries.</summary>
    private const long BehindTimeouts = 6;

    private readonly ConditionTimer _behind = new();
    private (Term Term, long AtMs)? _lastMove;

    /// <summary>Returns whether the leader of an earlier term gave way for slowness within the last minute.</summary>
    public bool IsCoolingDown(long nowMs) =>
        _lastMove is { } move && move.Term < replica.Raft.Term && nowMs - move.AtMs < CooldownMs;

    /// <summary>Records that the leader of <paramref name="term"/> is giving way because it is slow.</summary>
    public void RecordMove(Term term, long nowMs) => _lastMove = (term, nowMs);

    /// <summary>Called every few dozen milliseconds, in every role, after <see cref="ShardHealth.Sweep"/>.</summary>
    public void Sweep(long nowMicroseconds)
    {
        long nowMs = nowMicroseconds / 1000;
        RaftNode raft = replica.Raft;
        if (raft.Role == Role.Leader)
            StepDownIfStalled(nowMs);
        bool isBehind = raft.LeaderReady && !raft.IsTransferring && replica.Link.AppliedIndex < replica.Link.View.ReadinessIndex;
        if (_behind.Update(isBehind, nowMs) >= BehindTimeouts * node.Options.ElectionTimeoutMs && !IsCoolingDown(nowMs))
            TransferToFasterVoter(nowMs);
    }

    private void StepDownIfStalled(long nowMs)
    {
        StallSample sample = replica.Health.Sample;
        if (!replica.Raft.ShouldStepDown(sample.LogMs, sample.ApplyMs, nowMs, sample.RecentWriteMs))
            return;
        if (IsCoolingDown(nowMs) && !replica.Health.Stall.IsHung)
            return;
        AnnounceMove(replica.Raft.Term, nowMs);
        replica.Raft.StepDown(sample.LogMs >= sample.ApplyMs ? "its log disk is stalled" : "its apply loop is stuck", nowMs);
    }

    private void TransferToFasterVoter(long nowMs)
    {
        foreach (MemberInfo voter in replica.Raft.Membership!.Voters)
        {
            bool isFaster = replica.Loop.Health.AppliedIndexOf(voter.Id, replica.Shard) > replica.Link.AppliedIndex;
            if (!isFaster || !IsReadyToLead(voter.Id, nowMs) || !replica.Raft.TransferLeadership(voter.Id, nowMs))
                continue;
            node.Log.Warning($"shard {replica.Shard}: transferring leadership to node {voter.Id}, which applies entries faster");
            AnnounceMove(replica.Raft.Term, nowMs);
            return;
        }
    }

    /// <summary>Returns whether a voter could lead and reports no problem.</summary>
    public bool IsReadyToLead(NodeId voter, long nowMs) =>
        replica.Loop.Health.ProblemOf(voter) == NodeProblem.None && replica.CouldLead(voter, nowMs);

    /// <summary>Starts the cooldown on all nodes.</summary>
    public void AnnounceMove(Term term, long nowMs)
    {
        RecordMove(term, nowMs);
        foreach (NodeId peer in replica.Loop.Peers.ConnectedPeers())
            NodeMessageCodec.Send(node, peer, replica.Shard, NodeMessageKind.SlowLeader, (ulong)term.Value);
    }
}
