using RaftQueue.Checkers;
using RaftQueue.Consensus;
using RaftQueue.Jobs;
using RaftQueue.Runtime;

namespace RaftQueue.Simulation;

/// <summary>
/// Checks liveness (property P11) on running nodes after every simulation step. No node may exceed its limits on in-flight work.
/// A leader must step down if its disk or apply loop hangs, and must process work that is due. A node is exempt from the leader
/// checks while it is paused, shortly after a pause, and while it is stopping.
/// </summary>
internal sealed class LeaderWatch(SimulatedCluster cluster, IReadOnlyList<CommittedLog>? logs = null)
{
    /// <summary>
    /// How long a stalled leader may take to step down: one election timeout (or the time for news of another leader to arrive),
    /// plus the time until its next periodic check.
    /// </summary>
    private const long MaxStuckMs = DefaultElectionTimeoutMs + 100;

    private const long DefaultElectionTimeoutMs = 300;

    /// <summary>
    /// Leadership moves for slowness at most once a minute. Within that minute, a leader must step down only once its stall has
    /// lasted this many election timeouts, which makes it a hang.
    /// </summary>
    private const long HangTimeouts = 10;

    private const long MaxLateMs = 200;

    /// <summary>
    /// A node may have this multiple of <c>MaxPendingRequests</c> in flight, because the limit applies separately to requests
    /// that finish work, such as acks, and to requests for new work.
    /// </summary>
    private const int CapacityFactor = 2;

    /// <summary>
    /// The number of pages by which a shard's state may exceed its size limit, because a large batch may be admitted just below
    /// the limit and work on existing jobs is never rejected.
    /// </summary>
    private const long PageAllowance = 400;

    /// <summary>
    /// The number of idempotency keys by which a shard may exceed its limit. It covers requests made before the first leader
    /// wrote the settings to the log. Keys that are stored despite a full table are counted separately.
    /// </summary>
    private const long KeyAllowance = 300;

    private readonly StuckLogs _logs = new();
    private readonly Rivals _rivals = new(cluster);
    private readonly LeaderChecker _checker = new(MaxStuckMs, MaxLateMs);

    /// <summary>
    /// Called after every step for each running node that did any work. A leader does work at least every 25 ms.
    /// </summary>
    public void Observe(SimulatedNode node, Node running, long nowMicroseconds)
    {
        bool isActive =
            nowMicroseconds - node.PausedUntilMicroseconds > MaxStuckMs * 1000 && running.Parts.Replica.Stopping is null;
        NodeShared shared = running.Parts.Shared;
        CapacityChecker.Requests(node.Id, shared.Replies.Count, CapacityFactor * shared.Options.MaxPendingRequests);
        CapacityChecker.Waiting(node.Id, "reads", shared.Reads.Count, shared.Options.MaxOpenReads);
        foreach (ShardReplica replica in running.Parts.Replica.Shards)
        {
            RaftNode raft = replica.Raft;
            CapacityChecker.Waiting(node.Id, "lease requests", replica.Apply.Leases.Count, shared.Options.MaxLeaseWaiters);
            JobStore store = replica.Apply.Store;
            CapacityChecker.State(
                node.Id,
                replica.Shard,
                replica.Apply.State.Pages.AllocatedPages,
                store.Settings.StateHighWaterPages,
                PageAllowance
            );
            CapacityChecker.Keys(
                node.Id,
                replica.Shard,
                store.IdempotencyKeyCount,
                store.Settings.MaxIdempotencyKeys + KeyAllowance + (logs?[replica.Shard.Value].UnconditionalKeys ?? 0)
            );
            if (!isActive || raft.Role != Role.Leader)
            {
                _checker.ObserveInactive(replica.Shard, node.Id);
                continue;
            }

            CheckNotStuck(replica, node, nowMicroseconds);
            _checker.ObserveDueWork(replica.Shard, node.Id, raft.Term.Value, IsDue(replica), nowMicroseconds / 1000);
        }
    }

    /// <summary>
    /// Checks that a leader whose log writer or apply loop hangs steps down in time. It may keep its role while no other node
    /// could lead, for example because all nodes hang.
    /// </summary>
    private void CheckNotStuck(ShardReplica replica, SimulatedNode node, long nowMicroseconds)
    {
        long log = _logs.Since(node, replica, nowMicroseconds) ?? long.MaxValue;
        long apply = node.Loops!.StalledSince(Loop.Apply) is { } stalledSince ? node.Clock.ToTrue(stalledSince) : long.MaxValue;
        if (Math.Min(log, apply) == long.MaxValue)
            return;
        long since = Math.Max(Math.Min(log, apply), node.PausedUntilMicroseconds);
        long timeoutMs = node.Node!.Parts.Shared.Options.ElectionTimeoutMs;
        if (_rivals.Since(node, replica, since, nowMicroseconds) / 1000 is not { } dueSinceMs)
            return;
        if (replica.SlowLeader.IsCoolingDown((node.Clock.MonotonicMicroseconds / 1000) - MaxStuckMs))
            dueSinceMs = Math.Max(dueSinceMs, (since / 1000) + (HangTimeouts * timeoutMs));
        _checker.ObserveProgress(
            replica.Shard,
            node.Id,
            dueSinceMs + timeoutMs - DefaultElectionTimeoutMs,
            nowMicroseconds / 1000
        );
    }

    /// <summary>
    /// Returns whether the leader should propose an entry now to fire a timer that is due. The leader may wait while it has
    /// unapplied entries, is transferring leadership, or must confirm its clock because its machine may have been suspended.
    /// </summary>
    private static bool IsDue(ShardReplica replica) =>
        replica.Raft is { LeaderReady: true, IsTransferring: false }
        && !replica.Clock.MayHaveSlept
        && replica.Link.AppliedIndex == replica.Raft.LastIndex
        && (replica.Link.Applied.HasDueWork || replica.Link.NextDueMs <= replica.Clock.NowMs);
}
