using RaftQueue.Checkers;
using RaftQueue.Jobs;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.Simulation;

/// <summary>One check that a queue makes progress in bounded time after faults were healed (property P11).</summary>
/// <param name="label">The name under which the run records how long the check took.</param>
internal sealed class ProgressCheck(SeedRun run, SimulatedCluster cluster, SeedEnd end, string label)
{
    private const long HourMs = 3_600_000;

    // how long to wait for a full shard to free space; shorter than the time allowed for recovery
    private const long FullMicroseconds = 7_000_000;
    private const int MaxCallAttempts = 200; // attempts per call while the node is overloaded

    // How long to wait for a call's outcome: the request's deadline, plus the time that a lease request may wait for jobs.
    private const long CallTimeoutMs = 14_000;
    private const long MaxLostMicroseconds = 900_000_000;

    /// <summary>
    /// The time that the check spent on calls that got no outcome on a lossy network. It does not count against the time limit.
    /// </summary>
    private long _lostMicroseconds;

    /// <summary>
    /// The duration of the longest call in the check, other than those lost by the network. It does not count against the time
    /// limit, because one call may go to a leader that has just failed and wait for its deadline.
    /// </summary>
    private long _longestMicroseconds;

    /// <summary>
    /// Whether the regular clients must start no more calls during the check. Their waiting lease requests could otherwise take
    /// turns in filling a limit as low as 1, and no promise says which request gets a free slot.
    /// </summary>
    public bool IsCrowdedOut { get; private set; }

    private long Now => cluster.Clock.MonotonicMicroseconds;

    /// <summary>
    /// Requires that a job of the queue is enqueued, leased and finished within the recovery time limit. If the shard is full and
    /// rejects the enqueue, an existing job must be leased and finished instead. A queue that would exceed the queue limit is
    /// skipped.
    /// </summary>
    /// <returns>Whether progress was shown, and a description of the outcome for the coverage counters.</returns>
    public (bool IsShown, string What) Run(string queue, Func<SimulatedNode> next, long since)
    {
        bool isLossy = cluster.Network.Conditions.LossPercent > 0;
        long boundMs = isLossy ? SeedRun.LossyRecoveryMs : SeedRun.RecoveryMs;
        bool isEmpty = false;
        while (true)
        {
            // Skip the progress check: the shard is full of finished jobs that are retained for longer than the check lasts, so
            // it can accept no new job. The cluster is still live, because it committed the rejected enqueue and the empty lease
            // request.
            if (isEmpty && Now - since >= FullMicroseconds)
                return (false, run.Skip(Exemption.NoCapacityForNewWork, "the state is full and no job is left to finish"));
            long took = Now - since - _longestMicroseconds - Math.Min(_lostMicroseconds, MaxLostMicroseconds);
            Require.That(
                took < boundMs * 1000,
                $"P11: queue {queue} makes progress through the healed nodes within {boundMs} ms"
            );
            // Advance simulated time explicitly, because an overloaded node rejects calls immediately, so the calls themselves
            // take no time.
            cluster.RunFor(20);
            SimulatedNode node = next();
            for (int others = 1; others < cluster.Nodes.Count && !IsMember(node, end.ShardOf(queue)); others++)
                node = next();
            cluster.RunUntil(
                () => node.IsRunning || (node = next()).IsRunning,
                "a node of the healed majority is running",
                SeedRun.RecoveryMs
            );
            Node asked = node.Node!;
            if (!TryCall(asked, () => end.Enqueue(node, queue), out Operation enqueue))
                continue;
            if (enqueue is { End: OperationEnd.Applied, Code: ResultCode.TooManyQueues })
                return (false, run.Skip(Exemption.NoCapacityForNewWork, "too many queues"));
            if (enqueue.End == OperationEnd.Applied && enqueue.Code.IsQuotaExceeded())
                return (false, run.Skip(Exemption.NoCapacityForNewWork, "a quota is exceeded"));
            bool isFull = SeedEnd.IsFull(enqueue);
            if (!enqueue.IsOk && !isFull)
                continue;
            if (
                !TryCall(
                    asked,
                    () =>
                        end.Lease(
                            node,
                            isFull ? QueuesOfSameShard(queue) : [queue],
                            maxJobs: 1,
                            pullAheadMs: isFull ? HourMs : 0
                        ),
                    out Operation lease
                )
            )
                continue;
            isEmpty = isFull && lease is { End: OperationEnd.Applied, Code: ResultCode.Empty };
            if (lease.Grants.Count == 0)
                continue;
            if (
                !TryCall(asked, () => end.Ack(node, lease.Grants[0].Queue, lease.Grants[0]), out Operation ack)
                || !ack.TokenAccepted
            )
                continue;
            run.Times.Met(
                $"{label}{(isLossy ? " with loss" : "")}",
                (Now - since - _longestMicroseconds - _lostMicroseconds) / 1000
            );
            return (true, isFull ? "leased and finished with a full state" : "enqueued, leased and finished");
        }
    }

    /// <summary>
    /// Returns whether the node is a voter of the shard in the newest membership on any running node. A removed node cannot be
    /// expected to serve calls, because it learns neither the leader nor the outcome of forwarded requests.
    /// </summary>
    private bool IsMember(SimulatedNode node, ShardId shard)
    {
        Consensus.RaftNode? newest = cluster
            .Nodes.Select(each => each.Node?.Parts.Replica.Shards[shard.Value].Raft)
            .Where(raft => raft?.Membership is not null)
            .MaxBy(raft => raft!.MembershipIndex);
        return newest is null || newest.Membership!.IsVoter(node.Id);
    }

    /// <summary>Returns the queue followed by the other queues of its shard.</summary>
    private List<string> QueuesOfSameShard(string queue) =>
        [
            queue,
            .. Enumerable
                .Range(0, run.Workload.Queues)
                .Select(number => $"q{number}")
                .Where(other => other != queue && end.ShardOf(other) == end.ShardOf(queue)),
        ];

    /// <summary>
    /// Makes a call, retrying while the node is overloaded. Returns false if the node went down before it responded. Each call is
    /// retried on its own, because restarting the whole enqueue, lease and ack sequence might never succeed against busy clients.
    /// </summary>
    private bool TryCall(Node node, Func<(Operation Operation, byte[] Body)> next, out Operation operation)
    {
        for (int asked = 1; ; asked++)
        {
            (operation, byte[] body) = next();
            if (!Call(operation, node, body))
                return false;
            if (operation.Rejection != nameof(NotAppliedReason.Overloaded))
                return true;
            if (asked == MaxCallAttempts)
            {
                IsCrowdedOut = true;
                return true;
            }

            cluster.RunFor(3);
        }
    }

    /// <summary>Makes one call. Returns false if the node went down before it responded.</summary>
    private bool Call(Operation operation, Node node, byte[] body)
    {
        long begin = Now;
        Task<CommandOutcome> asked = SeedEnd.Send(run.History, operation, node, body);
        cluster.RunUntil(
            () => asked.IsCompleted || cluster.Nodes.TrueForAll(each => each.Node != node),
            $"{operation.Kind} gets a response",
            CallTimeoutMs
        );
        run.Times.Met($"{operation.Kind} gets a response", (Now - begin) / 1000);
        if (asked.IsCompleted)
            ClientResponses.Record(operation, asked.GetAwaiter().GetResult());
        else
            operation.End = OperationEnd.Info;
        run.History.Returned(operation);
        // On a lossy network, several calls in a row can be lost by chance.
        if (operation.End == OperationEnd.Info && cluster.Network.Conditions.LossPercent > 0)
            _lostMicroseconds += Now - begin;
        else
            _longestMicroseconds = Math.Max(_longestMicroseconds, Now - begin);
        return asked.IsCompleted;
    }
}
