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
}
