using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using static RaftQueue.Jobs.Tests.Bulk.BulkShard;

namespace RaftQueue.Jobs.Tests.Golden;

/// <summary>Directed steps for fairness between groups.</summary>
internal sealed partial class ClusterWorkload
{
    /// <summary>Fills a group until its size is stored, next to unordered groups with and without a limit.</summary>
    private void TakeTurns()
    {
        string queue = QueueOf(0, "turns");
        cluster.PutQueue(queue, ("groupConcurrency", 1_002L));
        cluster.Enqueue(queue, Jobs(1_000, _ => new() { Group = "g" }));
        cluster.Enqueue(queue, Jobs(3, _ => new() { Group = "g" }));
        cluster.Enqueue(queue, Jobs(12, i => new() { UnorderedGroup = $"{i % 3}", Limits = i % 2 == 0 ? ["turns"] : [] }));
        cluster.Lease(queue, maxJobs: 10);
        DeleteQueue(queue);
        cluster.Settle();
    }

    /// <summary>Prefetches until a short timeout, the number of leased jobs or the length of the backlog prevents it.</summary>
    private void PrefetchInGroups()
    {
        foreach (int groups in (int[])[22, 40])
        {
            string queue = QueueOf(0, $"prefetch{groups}");
            cluster.Enqueue(queue, Jobs(groups, i => new() { Group = $"{i}", TimeoutMs = i == 2 ? 9_999 : 10_000 }));
            for (int i = 0; i < 2; i++)
                cluster.Run(queue, CommandType.Lease, Bodies.Lease([queue], prefetch: 100));
            DeleteQueue(queue);
            cluster.Settle();
        }
    }

    /// <summary>Ends the members of ordered batches in every way, and out of order.</summary>
    private void UseOrderedBatches()
    {
        string queue = QueueOf(0, "ordered");
        cluster.Enqueue(queue, Jobs(24, i => new() { Group = $"{i % 2}", Type = i == 21 ? "other" : "change" }));
        for (int round = 0; round < 12; round++)
        {
            List<LeaseToken> tokens = [];
            byte[] lease = Bodies.Lease(
                [queue],
                8,
                leaseMs: 1_000,
                orderedBatchTypes: [round % 2 == 0 ? "*" : "change"],
                orderedBatchSize: round % 3 * 2
            );
            ResultText.Of(CommandType.Lease, false, cluster.Run(queue, CommandType.Lease, lease), tokens: tokens);
            if (tokens.Count > 4)
            {
                cluster.Run(queue, CommandType.Release, Bodies.Release([tokens[^1]]));
                cluster.Run(queue, CommandType.Nack, Bodies.Nack([tokens[2]], delayMs: 100));
            }

            cluster.Advance(1_000);
            if (tokens.Count > 0)
                cluster.Run(queue, CommandType.Ack, Bodies.Ack([.. tokens.Take(2)]));
            cluster.Settle(60_000);
        }

        DeleteQueue(queue);
    }
}
