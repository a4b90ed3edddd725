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
}
