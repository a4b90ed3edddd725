using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using static RaftQueue.Jobs.Tests.Bulk.BulkShard;

namespace RaftQueue.Jobs.Tests.Golden;

/// <summary>Directed steps for job logs and merged releases.</summary>
internal sealed partial class ClusterWorkload
{
    /// <summary>Overflows a log with repeated calls, and sends it to a dead letter queue in the other shard.</summary>
    private void UseJobLogs()
    {
        string queue = QueueOf(0, "logging");
        cluster.PutQueue(queue, ("deadLetterQueue", QueueOf(1, "logged")));
        cluster.Enqueue(queue, Jobs(1, _ => new()));
        for (int i = 0; i < 36; i++)
        {
            if (i % 3 == 2)
                cluster.Run(queue, CommandType.Nack, Bodies.Nack(cluster.Lease(queue, 1), delayMs: 0));
            else
                cluster.Run(queue, CommandType.Release, Bodies.Release(cluster.Lease(queue, 1), reason: "no handler"));
        }

        List<LeaseToken> tokens = cluster.Lease(queue, 1);
        ModelLog.Line line = new(new string('x', 7_000), Level: "debug");
        for (int i = 0; i < 24; i++)
            cluster.Run(queue, CommandType.Extend, Bodies.Extend(tokens, HourMs, logs: [line with { AtMs = i / 2 }]));
        cluster.Run(queue, CommandType.Nack, Bodies.Nack(tokens, dead: true, logs: [line with { AtMs = 11 }, new("last")]));
        cluster.Settle();
    }
}
