using RaftQueue.Checkers;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.Simulation;

/// <summary>
/// Checks that waiting lease requests never miss a wake-up (liveness, property P11), after all faults have healed and all jobs
/// have finished. The requests list their queues in different orders; some accept only one job, some are retries, and some time
/// out just as jobs arrive. Shortly afterwards, no job may be ready while a request that could lease it is still waiting.
/// </summary>
internal sealed class IdleWorkers(SimulatedCluster cluster, SeedEnd end, History history, RunTally tally, SplitMix64 random)
{
    /// <summary>
    /// How long a lease request waits for a job. It is long enough that a promptly served request never times out.
    /// </summary>
    private const long WaitMs = 1_000;
    private const long SoonMs = 300;

    /// <summary>The time allowed for lease requests to reach the leader and start waiting.</summary>
    private const long ArrivedMs = 20;

    /// <summary>The scale of the random delays that make enqueues race with the timeouts of short lease waits.</summary>
    private const long WindowMs = 4;

    private readonly List<(Operation Call, Task<CommandOutcome> Response)> _waiting = [];
    private readonly List<(Operation Call, Task<CommandOutcome> Response)> _enqueues = [];

    public void Verify(Workload workload)
    {
        foreach (
            IGrouping<ShardId, string> shard in Enumerable
                .Range(0, workload.Queues)
                .Select(queue => $"q{queue}")
                .GroupBy(end.ShardOf)
        )
            VerifyShard([.. shard]);
    }

    private void VerifyShard(string[] queues)
    {
        // Use short waits in only half of the checks, because a request whose wait expires picks up leftover jobs, which would
        // hide a missed wake-up.
        int oneIn = random.NextBelow(2) == 0 ? 4 : int.MaxValue;
        for (int i = 4 + (int)random.NextBelow(9); i > 0; i--)
            Wait(queues, endsNow: random.NextBelow(oneIn) == 0);
        cluster.RunFor(ArrivedMs);
        for (int i = 4 + (int)random.NextBelow(9); i > 0; i--)
        {
            SimulatedNode node = AnyNode();
            Send(_enqueues, node, end.Enqueue(node, queues[random.NextBelow(queues.Length)], isSteady: true));
            if (random.NextBelow(8) == 0)
                cluster.Step(cluster.Clock.MonotonicMicroseconds + random.NextBelow(WindowMs * 1000));
        }

        cluster.RunUntil(() => _enqueues.TrueForAll(call => call.Response.IsCompleted), "new jobs are accepted or rejected");
        cluster.RunUntil(
            () => FindStarvedRequest() is null,
            "no job is ready while a lease request is waiting for its queue",
            SoonMs
        );
        RunTally.Count(tally.Healed, "lease requests that waited concurrently", _waiting.Count);
        cluster.RunUntil(() => _waiting.TrueForAll(call => call.Response.IsCompleted), "lease requests complete", 2 * WaitMs);
        RecordAll(_enqueues);
        List<Operation> leases = RecordAll(_waiting);
        // A retry returns the same leases as the original request.
        Grant[] grants = [.. leases.SelectMany(lease => lease.Grants).DistinctBy(grant => grant.Fence)];
        if (grants.Length > 0)
            end.Finish(AnyNode(), grants);
        foreach (string queue in queues)
            end.DrainQueue(queue);
    }

    private void Wait(string[] queues, bool endsNow)
    {
        string[] wanted = [.. queues.OrderBy(_ => random.NextUInt64()).Take(1 + (int)random.NextBelow(queues.Length))];
        long waitMs = endsNow ? ArrivedMs + random.NextBelow(2 * WindowMs) : WaitMs;
        string? key = random.NextBelow(4) == 0 ? $"idle {history.NextId}" : null;
        SimulatedNode node = AnyNode();
        long maxBytes = random.NextBelow(3) > 0 ? 0 : ClientCommands.LeaseBytes;
        (Operation call, byte[] body) = end.Lease(
            node,
            wanted,
            ClientRequests.MaxJobsPerLease,
            waitMs: waitMs,
            maxBytes: maxBytes,
            key: key
        );
        Send(_waiting, node, (call, body));
        if (key is null)
            return;
        SimulatedNode other = AnyNode();
        Operation again = call.Repeat(history.NextId, call.Client, other.Id.Value, call.Shard, history.NextNs());
        again.Life = other.Lives;
        Send(_waiting, other, (again, body));
    }

    /// <summary>Returns a request that is still waiting although a job is ready for it.</summary>
    private Operation? FindStarvedRequest() =>
        _waiting.Find(call => !call.Response.IsCompleted && call.Call.Queues.Any(HasReady)).Call;

    private bool HasReady(string queue)
    {
        int shard = end.ShardOf(queue).Value;
        return cluster.Leader(shard) is not { } leader
            || leader.Node!.Parts.Applies[shard].Store.LeasableCount(System.Text.Encoding.UTF8.GetBytes(queue)) > 0;
    }

    private SimulatedNode AnyNode() => cluster.Nodes[(int)random.NextBelow(cluster.Nodes.Count)];

    private void Send(
        List<(Operation Call, Task<CommandOutcome> Response)> calls,
        SimulatedNode node,
        (Operation Call, byte[] Body) call
    ) => calls.Add((call.Call, SeedEnd.Send(history, call.Call, node.Node!, call.Body)));

    private List<Operation> RecordAll(List<(Operation Call, Task<CommandOutcome> Response)> calls)
    {
        foreach ((Operation call, Task<CommandOutcome> answer) in calls)
        {
            ClientResponses.Record(call, answer.GetAwaiter().GetResult());
            history.Returned(call);
        }

        List<Operation> recorded = calls.ConvertAll(call => call.Call);
        calls.Clear();
        return recorded;
    }
}
