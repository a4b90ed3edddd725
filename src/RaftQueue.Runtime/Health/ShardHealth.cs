using RaftQueue.Consensus;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// Decides whether this node can serve one shard. Slowness is measured against the node's recent work and against its peers, so a
/// cluster that is slow everywhere keeps serving. Owned by the replica loop.
/// </summary>
internal sealed class ShardHealth(ShardReplica replica, NodeShared node)
{
    /// <summary>A request may take an election and this many commits, even if that exceeds the configured timeout.</summary>
    private const long CommitsPerRequest = 4;

    /// <summary>An election takes two writes of a vote, of two syncs each, and each may wait for a sync in progress.</summary>
    private const long WritesPerElection = 6;

    /// <summary>Clients may have left this node if it did not run for this long.</summary>
    private const long PauseMs = 1_000;

    private const long HoldAfterPauseMs = 200;

    private readonly ReadinessIndex _readinessIndex = new();
    private readonly ConditionTimer _withoutLeader = new();
    private readonly ConditionTimer _logBehind = new();
    private readonly ConditionTimer _applyBehind = new();
    private bool _hasWaitedForLeader;
    private long? _sweptAtMs;
    private long _holdsUntilMs;

    /// <summary>The durations that the last sweep measured.</summary>
    public StallSample Sample { get; private set; }

    /// <summary>The verdict on <see cref="Sample"/>.</summary>
    public StallVerdict Stall { get; private set; }

    /// <summary>How long a request waits for a leader.</summary>
    public long LeaderWaitMs => Math.Max(node.Options.LeaderWaitMs, ElectionMs);

    /// <summary>How long a request that was sent to the leader may wait for its result. Thread-safe.</summary>
    public long RequestTimeoutMs =>
        Math.Max(node.Options.RequestTimeoutMs, ElectionMs + (CommitsPerRequest * replica.Raft.CommitTimes.MaxMs));

    /// <summary>
    /// Why this node ends its requests so that their clients try another node, or <c>None</c> if it serves them. A stalled
    /// follower may learn too late that jobs were leased to its clients. A stalled leader keeps its requests until it has stepped
    /// down, because the other nodes depend on it too.
    /// </summary>
    public NotAppliedReason RejectionReason =>
        Stall.Problem != NodeProblem.None && replica.Raft.Role != Role.Leader ? NotAppliedReason.Stalled
        : _hasWaitedForLeader && replica.Raft.Leader.IsNone ? NotAppliedReason.NoLeader
        : NotAppliedReason.None;

    /// <summary>
    /// Returns whether this process has just resumed from a pause. Its sockets may then hold lease requests whose clients have
    /// moved to another node. Such a request must wait until its closed connection is noticed, or its jobs would lose an attempt.
    /// </summary>
    public bool HasJustResumed(long nowMs) => (nowMs - _sweptAtMs > PauseMs || nowMs < _holdsUntilMs) && !IsSoleVoter;

    /// <summary>Detects stalls and reports them to Raft. Called every few dozen milliseconds.</summary>
    public void Sweep(long nowMicroseconds)
    {
        RaftNode raft = replica.Raft;
        long nowMs = nowMicroseconds / 1000;
        if (nowMs - _sweptAtMs > PauseMs)
            _holdsUntilMs = nowMs + HoldAfterPauseMs;
        _sweptAtMs = nowMs;
        long stuckSince = replica.Loop.ApplyStuckSinceMicroseconds;
        Sample = Measure(stuckSince, nowMicroseconds);
        Stall = StallVerdict.Decide(Sample, node.Options.ElectionTimeoutMs, RequestTimeoutMs);
        raft.IsLogStalled = Stall.IsLogStalled;
        raft.ApplyStuckSinceMs = stuckSince == 0 ? null : stuckSince / 1000;
        if (Stall.Problem == NodeProblem.ApplyStalled && node.Reads.GiveUp(replica.Shard))
            replica.Apply.Post(replica.Apply.Watches.Abandon);
        _hasWaitedForLeader = _withoutLeader.Update(raft.Leader.IsNone, nowMs) >= LeaderWaitMs;
    }

    /// <summary>Returns the index that this node must have applied to be ready, and any other reason why it is not.</summary>
    public (LogIndex ReadinessIndex, NodeProblem Problem) Describe(long nowMicroseconds)
    {
        RaftNode raft = replica.Raft;
        _readinessIndex.Update((raft.Leader, raft.Term), raft.KnownCommit, nowMicroseconds, AppliedByPeers);
        NodeProblem problem =
            Stall.Problem != NodeProblem.None ? Stall.Problem
            : replica.IsStateUnconfirmed ? NodeProblem.StateUnconfirmed
            : raft.Leader.IsNone ? NodeProblem.NoLeader
            : raft.CommitWaitMs(nowMicroseconds / 1000) > RequestTimeoutMs ? NodeProblem.NotCommitting
            : NodeProblem.None;
        return (_readinessIndex.Index, problem);
    }

    private long ElectionMs => WritesPerElection * node.Wal.WriteTimes.MinMs;

    private bool IsSoleVoter => replica.Raft is { Role: Role.Leader, Membership.Voters.Count: 1 };

    private LogIndex? AppliedByPeers => IsSoleVoter ? LogIndex.Zero : replica.Loop.Health.MaxAppliedIndex(replica.Shard);

    private StallSample Measure(long applyStuckSinceMicroseconds, long nowMicroseconds)
    {
        long nowMs = nowMicroseconds / 1000;
        long logMs = ElapsedMs(node.Wal.OldestUnsyncedMicroseconds);
        // If the next commit has waited about as long as this disk, the peers' disks are no better.
        bool isLogBehind = replica.Raft.IsLogBehindCommit && replica.Raft.CommitWaitMs(nowMs) <= logMs / 2;
        return new StallSample(
            LogMs: logMs,
            ApplyMs: ElapsedMs(applyStuckSinceMicroseconds),
            RecentWriteMs: node.Wal.WriteTimes.MaxMs,
            LogBehindMs: _logBehind.Update(isLogBehind, nowMs),
            ApplyBehindMs: _applyBehind.Update(replica.Link.AppliedIndex < AppliedByPeers, nowMs)
        );

        long ElapsedMs(long sinceMicroseconds) => sinceMicroseconds == 0 ? 0 : (nowMicroseconds - sinceMicroseconds) / 1000;
    }
}
