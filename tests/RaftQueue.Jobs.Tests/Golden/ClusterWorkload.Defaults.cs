using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Primitives;
using static RaftQueue.Jobs.Tests.Bulk.BulkShard;
using static RaftQueue.Jobs.Tests.Support.MessageAndTreeBodies;

namespace RaftQueue.Jobs.Tests.Golden;

/// <summary>
/// Directed steps for the rules of cluster version 5. Each leaves its jobs behind, so that the checkpoints contain them. The
/// model's runs combine these rules with the others.
/// </summary>
internal sealed partial class ClusterWorkload
{
    private void UseSafeDefaults()
    {
        Configure(Settings with { DefaultKeepDeadMs = ReplicatedSettings.BuiltInKeepDeadMs, IsDefaultKeepDeadSet = true });
        Configure(Settings with { DefaultKeepDeadMs = ReplicatedSettings.BuiltInKeepDeadMs });
        KeepFailedJobs();
        HoldGroups();
        ReplaceRunningJobs();
        DeriveKeysByType();
        CopySchedules();
        ShareStoredResults();
        PatchAcrossLeases();
        RequireQueues();
        RepeatRows();
        SelectByFailure();
        BoundSchedules();
    }

    private void Kill(string queue, int count) =>
        cluster.Run(queue, CommandType.Nack, Bodies.Nack(cluster.Lease(queue, count), "error", dead: true));

    private void KeepFailedJobs()
    {
        string queue = QueueOf(0, "failed");
        List<JobId> ids = cluster.Enqueue(queue, new(), new(), new(), new() { DependsOn = [new() { EarlierJob = 0 }] });
        Kill(queue, 2);
        cluster.Run(queue, CommandType.SendMessage, Send(ids[2]));
        cluster.Run(queue, CommandType.Ack, Bodies.Ack(cluster.Lease(queue, 1)));
        cluster.Settle();
        cluster.Settle(ReplicatedSettings.BuiltInKeepDeadMs);
        cluster.Run(queue, CommandType.RemoveHistory, QuotaBodies.RemoveHistory(ids[1]));
    }

    private void HoldGroups()
    {
        string queue = QueueOf(0, "held");
        cluster.PutQueue(queue, ("onDead", "hold"), ("deadLetterQueue", QueueOf(1, "held")));
        List<JobId> ids = cluster.Enqueue(queue, Jobs(12, i => new() { Group = $"{i % 4}" }));
        Kill(queue, 4);
        cluster.Run(queue, CommandType.CancelTree, CancelTree(ids[0]));
        cluster.Run(queue, CommandType.Retry, Bodies.CancelOrRetry(ids[1]));
        cluster.PutQueue(queue, ("onDead", "continue"));
        cluster.Settle();
        cluster.PutQueue(queue, ("onDead", null), ("deadLetterQueue", null));
        Kill(queue, 4);
        Bulk(BulkAction.Retry, new() { Queue = queue, States = [JobState.Dead] });
        cluster.Settle();
        cluster.PutQueue(queue, ("onDead", "hold"));
        Kill(queue, 1);
    }

    /// <summary>Outdates a dead version, lets an ack yield, and leaves a successor that waits.</summary>
    private void ReplaceRunningJobs()
    {
        string queue = QueueOf(1, "versions");
        PlainJob Version(int number) =>
            new()
            {
                Payload = $"{number}",
                Key = "document",
                OnConflict = ConflictChoice.Replace,
            };
        cluster.Enqueue(queue, Version(1));
        LeaseToken first = cluster.Lease(queue, 1)[0];
        cluster.Enqueue(queue, Version(2), Version(3));
        cluster.Run(queue, CommandType.Nack, Bodies.Nack([first], dead: true));
        cluster.Run(queue, CommandType.Ack, Bodies.Ack(cluster.Lease(queue, 1)));
        cluster.Run(queue, CommandType.Redrive, Bodies.Operation(queue));
        JobId cancelled = cluster.Enqueue(queue, Version(4))[0];
        var ack = new ModelItem(cluster.Lease(queue, 1)[0]) { UnlessCancelled = true };
        cluster.Run(queue, CommandType.Cancel, Bodies.CancelOrRetry(cancelled));
        cluster.Run(queue, CommandType.Ack, ItemBodies.Of(CommandType.Ack, [ack]));
        cluster.Enqueue(queue, Version(5));
        cluster.Lease(queue, 1, leaseMs: 10 * HourMs);
        cluster.Enqueue(queue, Version(6));
    }

    /// <summary>Pins the canonical form of JSON, which the model's payloads barely use.</summary>
    private void DeriveKeysByType()
    {
        string queue = QueueOf(1, "derived");
        cluster.PutQueue(queue, ("uniqueBy", (string[])["/a", "/b"]));
        string[] payloads =
        [
            """{"a":1,"b":null}""",
            """{"a":"\u0041\n", "c":[1.0]}""",
            """{"a":"A\u000a","c":[1.0]}""",
            """{"a":"\ud800","b":1}""",
        ];
        cluster.Enqueue(queue, Jobs(16, i => new()
                {
                    Payload = payloads[i % 4],
                    Type = i < 8 ? "export" : "erase",
                    Bytes = i == 15,
                }));
    }

    private void CopySchedules()
    {
        string queue = QueueOf(0, "billing");
        cluster.PutQueue(queue, ("deadLetterQueue", QueueOf(1, "billing")));
        cluster.Run(queue, CommandType.PutSchedule, Bodies.PutSchedule("billing", new() { EveryMs = 1_000, Queue = queue }));
        cluster.Run(queue, CommandType.RunSchedule, Bodies.Schedule("billing"));
        Kill(queue, 1);
        cluster.Settle();
        Bulk(BulkAction.MoveBack, new() { Queue = QueueOf(1, "billing") });
        cluster.Settle();
        cluster.Run(queue, CommandType.DeleteSchedule, Bodies.Schedule("billing"));
    }

    /// <summary>Depends on stored results, and then retries and removes their jobs.</summary>
    private void ShareStoredResults()
    {
        string queue = QueueOf(0, "stored");
        List<JobId> ids = cluster.Enqueue(queue, Jobs(3, i => new() { KeepMs = i == 1 ? 100 * HourMs : 1_000 }));
        foreach (LeaseToken token in cluster.Lease(queue, ids.Count))
            cluster.Run(queue, CommandType.Ack, Bodies.Ack([token], $"\"{new string('r', 500_000)}\""));
        var dependent = new PlainJob { DependsOn = [.. ids.Select(RecordedCluster.DependencyOn)], KeepMs = 0 };
        foreach (int shard in (int[])[0, 1])
            cluster.Enqueue(QueueOf(shard, "sharing"), dependent);
        cluster.Enqueue(queue, new PlainJob { DependsOn = [dependent.DependsOn[1]], DelayMs = HourMs });
        cluster.Settle();
        ReportBeyondBudget(dependent.DependsOn[2]);
        cluster.Run(queue, CommandType.Retry, Bodies.CancelOrRetry(ids[0]));
        cluster.Settle(1_000);
        foreach (int shard in (int[])[0, 1])
            DeleteQueue(QueueOf(shard, "sharing"));
    }

    /// <summary>The reports are confirmed but not delivered, which keeps their copies of the result out of the log.</summary>
    private void ReportBeyondBudget(Dependency job)
    {
        Dependency[] subscriptions = [.. Enumerable.Range(1, 140).Select(number => job with { Number = (ulong)number })];
        foreach (AwaitMode mode in (AwaitMode[])[AwaitMode.Lasting, AwaitMode.End])
        {
            cluster.Run(0, CommandType.Await, Bodies.Await(new ShardId(1), subscriptions, mode: mode));
            List<JobId> reports = [.. cluster.StoreOf(0).Messages().Select(message => message.From)];
            Assert.InRange(reports.Count, 0, subscriptions.Length - 1);
            if (reports.Count > 0)
                cluster.Apply(
                    0,
                    [.. reports.Select(id => new Command(CommandType.Delivered, Incarnation.None, 0, Bodies.Delivered(id, null)))]
                );
        }
    }

    private void SelectByFailure()
    {
        string queue = QueueOf(0, "deployed");
        cluster.Enqueue(queue, new PlainJob(), new PlainJob(), new PlainJob());
        Kill(queue, 1);
        cluster.Settle(1_000);
        long deployedAt = cluster.StoreOf(0).LastTimestampMs - 1;
        Kill(queue, 1);
        Bulk(BulkAction.Cancel, new() { Queue = queue, Schedule = "none" });
        Bulk(BulkAction.Retry, new() { Queue = queue, FailedAfter = deployedAt });
        Bulk(BulkAction.Retry, new() { Queue = queue, FailedBefore = deployedAt });
        Kill(queue, 1);
        Bulk(BulkAction.Delete, new() { Queue = queue, NotFailedSince = deployedAt });
        DeleteQueue(queue);
    }

    private void RepeatRows()
    {
        string queue = QueueOf(0, "relayed");
        PlainJob Row(string key) => new() { DeduplicationKey = key, FormerRequest = 7_001 };
        cluster.Enqueue(
            queue,
            new PlainJob
            {
                Key = "a",
                Until = UniqueUntil.Window,
                WindowMs = 60_000,
            }
        );
        cluster.Enqueue(queue, Row("a"), Row("b"), new(), Row("b"));
        cluster.Run(queue, CommandType.Enqueue, Bodies.Enqueue(queue, single: false, [new()], idempotency: (7_000, 0)));
        cluster.Enqueue(queue, Row("b"), Row("c"));
    }

    private void RequireQueues()
    {
        string queue = QueueOf(1, "permanent");
        byte[] send = Bodies.Enqueue(queue, single: true, [new() { KeepMs = 0 }], requiresQueue: true);
        cluster.Run(queue, CommandType.Enqueue, send);
        cluster.PutQueue(queue);
        cluster.Run(queue, CommandType.Enqueue, send);
        cluster.Run(queue, CommandType.Ack, Bodies.Ack(cluster.Lease(queue, 1)));
        cluster.Settle();
    }
}
