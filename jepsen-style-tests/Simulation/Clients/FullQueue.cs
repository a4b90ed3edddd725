using RaftQueue.Checkers;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.Simulation;

/// <summary>
/// Checks liveness (property P11) for a full queue, after all faults have healed and all jobs have finished. Enqueues arrive one
/// by one through random nodes and wait for capacity. Each time a job finishes, exactly one of them must be admitted promptly.
/// </summary>
internal sealed class FullQueue(SimulatedCluster cluster, SeedEnd end, History history, RunTally tally, SplitMix64 random)
{
    private const long WaitMs = 30_000;
    private const long SoonMs = 300;

    /// <summary>The time allowed for an enqueue to reach the leader and either be admitted or start waiting.</summary>
    private const long ArrivedMs = 20;

    private readonly List<(Operation Call, Task<CommandOutcome> Response)> _waiting = [];

    public void Verify(string queue)
    {
        int capacity = 1 + (int)random.NextBelow(3);
        if (end.Limit(queue, capacity))
        {
            for (int i = capacity + 2 + (int)random.NextBelow(5); i > 0; i--)
                Enqueue(queue);
            int admitted = RecordCompleted();
            // Enqueues may wait only if the queue is full. If none is waiting, the queue need not be full, because enqueues may
            // have been rejected by a node's request limits or the shard's size limit.
            Require.That(
                _waiting.Count == 0 || admitted == capacity,
                $"P11: {_waiting.Count} enqueues are waiting while {queue} holds {admitted} jobs and has a limit of {capacity}"
            );
            RunTally.Count(tally.Healed, "enqueues that waited for capacity", _waiting.Count);
            while (_waiting.Count > 0)
                FreeOneSlot(queue);
        }

        end.DrainQueue(queue);
        end.Limit(queue, maxJobs: null);
    }

    private void Enqueue(string queue)
    {
        SimulatedNode node = cluster.Nodes[(int)random.NextBelow(cluster.Nodes.Count)];
        (Operation call, byte[] body) = end.Enqueue(node, queue, isSteady: true, waitMs: WaitMs);
        _waiting.Add((call, SeedEnd.Send(history, call, node.Node!, body)));
        cluster.RunFor(ArrivedMs);
    }

    private void FreeOneSlot(string queue)
    {
        if (end.LeaseAndAck(queue, maxJobs: 1).Grants.Count == 0)
        {
            // No job was leased, possibly because requests of disconnected clients still count against the node's low request
            // limits. Wait, and let the caller retry.
            cluster.RunFor(100);
            RecordCompleted();
            return;
        }

        cluster.RunUntil(
            () => _waiting.Exists(call => call.Response.IsCompleted),
            $"a waiting enqueue is admitted once there is capacity: {_waiting[0].Call}",
            SoonMs
        );
        cluster.RunFor(ArrivedMs);
        int admitted = RecordCompleted();
        Require.That(admitted <= 1, $"P11: {queue} had capacity for one job but admitted {admitted}");
    }

    /// <summary>Records the waiting enqueues that have completed in the history.</summary>
    /// <returns>The number of them that the queue accepted.</returns>
    private int RecordCompleted()
    {
        int admitted = 0;
        foreach ((Operation call, Task<CommandOutcome> answer) in _waiting)
        {
            if (!answer.IsCompleted)
                continue;
            ClientResponses.Record(call, answer.GetAwaiter().GetResult());
            history.Returned(call);
            if (call.IsOk)
                admitted++;
        }

        _waiting.RemoveAll(call => call.Response.IsCompleted);
        return admitted;
    }
}
