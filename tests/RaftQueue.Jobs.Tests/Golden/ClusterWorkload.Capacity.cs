using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Primitives;
using static RaftQueue.Jobs.Tests.Bulk.BulkShard;

namespace RaftQueue.Jobs.Tests.Golden;

/// <summary>Directed steps for full tables and a full state.</summary>
internal sealed partial class ClusterWorkload
{
    /// <summary>Postpones a schedule for both reasons, and evicts finished operations.</summary>
    private void ExhaustCapacity()
    {
        string queue = QueueOf(0, "postponed");
        cluster.Run(queue, CommandType.PutSchedule, Bodies.PutSchedule("postponed", new() { EveryMs = 1_000, Queue = queue }));
        ScheduleTiming timing = cluster.StoreOf(0).AwaitingTimes().First(one => one.Name.AsSpan().SequenceEqual("postponed"u8));
        long[] times = [.. Enumerable.Range(1, 8).Select(i => timing.AfterMs + (i * 1_000L))];
        cluster.Run(queue, CommandType.ScheduleTimes, Bodies.ScheduleTimes("postponed", timing.Number, timing.AfterMs, times));
        foreach (ReplicatedSettings full in new[] { Settings with { StateHighWaterPages = 1 }, Settings with { MaxQueues = 0 } })
        {
            Configure(full with { MaxOperations = 1 });
            DeleteQueue(queue);
            cluster.Settle(2_000);
            Configure(Settings);
            cluster.Settle(1_000);
        }

        cluster.Run(queue, CommandType.DeleteSchedule, Bodies.Schedule("postponed"));
    }

    /// <summary>Fills a quota of both shards, which remains in the checkpoints.</summary>
    private void ExhaustQuotas()
    {
        cluster.Run(0, CommandType.PutQuota, QuotaBodies.Put("bounded*", maxQueues: 2, maxBytes: 1_000));
        foreach (int shard in new[] { 1, 0 })
        {
            QuotaTable[] tables = [cluster.StoreOf(0).Quotas, cluster.StoreOf(1).Quotas];
            cluster.Run(shard, CommandType.SyncQuotas, SyncQuotasCommand.For(new ShardId((ushort)shard), tables).Encode());
            foreach (
                string queue in new[] { QueueOf(shard, "bounded"), QueueOf(shard, "bounded"), QueueOf(shard, "bounded-too") }
            )
                cluster.Run(queue, CommandType.Enqueue, Bodies.Enqueue(queue, true, [new() { Payload = new string('1', 300) }]));
        }

        DeferFollowUps();
        DeferRestOfSequence();
        RemoveHistory();
        SpendWorkBudget();
    }

    /// <summary>Acks an ordered batch whose second job has a follow-up job for which no queue can be created.</summary>
    private void DeferRestOfSequence()
    {
        string queue = QueueOf(0, "deferred");
        cluster.Enqueue(queue, Jobs(3, _ => new() { Group = "g" }));
        List<LeaseToken> tokens = [];
        byte[] lease = Bodies.Lease([queue], 3, orderedBatchTypes: ["*"]);
        ResultText.Of(CommandType.Lease, false, cluster.Run(queue, CommandType.Lease, lease), tokens: tokens);
        ModelFollowUp next = new(QueueOf(0, "bounded-third"), new PlainJob());
        ModelItem[] acks = [.. tokens.Select((token, i) => new ModelItem(token) { FollowUps = i == 1 ? [next] : [] })];
        cluster.Run(queue, CommandType.Ack, ItemBodies.Of(CommandType.Ack, acks));
        DeleteQueue(queue);
    }

    /// <summary>Rewrites a full log until the remaining items of the command are deferred.</summary>
    private void SpendWorkBudget()
    {
        string queue = QueueOf(0, "expensive");
        cluster.Enqueue(queue, new PlainJob());
        var item = new ModelItem(cluster.Lease(queue, 1)[0]) { LeaseMs = 1_000 };
        ModelItem[] items =
        [
            .. Enumerable
                .Range(0, 70)
                .Select(i => item with { Logs = [.. Enumerable.Repeat(new ModelLog.Line($"{i}"), i == 0 ? 4_000 : 1)] }),
        ];
        cluster.Run(queue, CommandType.Extend, ItemBodies.Of(CommandType.Extend, items));
        DeleteQueue(queue);
    }

    /// <summary>Tries to remove jobs just before and after they are a minute old.</summary>
    private void RemoveHistory()
    {
        string queue = QueueOf(0, "history");
        Configure(Settings with { DefaultKeepMs = 100_000 });
        List<JobId> jobs = cluster.Enqueue(queue, new PlainJob(), new PlainJob { KeepMs = 100_000 }, new PlainJob());
        cluster.Run(queue, CommandType.Ack, Bodies.Ack(cluster.Lease(queue, 2)));
        Configure(Settings);
        foreach (long laterMs in new[] { 59_000, 1_000 })
        {
            cluster.Settle(laterMs);
            cluster.Run(queue, CommandType.RemoveHistory, QuotaBodies.RemoveHistory(jobs));
        }
    }

    /// <summary>Acks a job of a full quota while another shard has no room, while the disk is low, and with room.</summary>
    private void DeferFollowUps()
    {
        (string queue, string next) = (QueueOf(0, "overdraft"), QueueOf(1, "bounded"));
        JobId parent = cluster.Enqueue(queue, new PlainJob())[0];
        byte[] ack = Bodies.Ack(cluster.Lease(queue, 1), followUps: [new(next, new() { Payload = new string('1', 3_000) })]);
        var usage = new RemoteUsage { MissingQueues = { next }, ByShard = { [1] = new ShardRoom(0, IsNearlyFull: true) } };
        cluster.Run(queue, CommandType.Ack, QuotaBodies.WithUsage(ack, usage));
        usage = new RemoteUsage { ByShard = { [1] = new ShardRoom(1, true, IsOverfull: true) }, AreParentsLeased = true };
        cluster.Run(queue, CommandType.Ack, QuotaBodies.WithUsage(ack, usage));
        byte[] external = Bodies.Enqueue(
            next,
            true,
            [
                new()
                {
                    IsExternal = true,
                    Parent = parent,
                    Payload = new string('1', 900),
                },
            ]
        );
        cluster.Run(next, CommandType.Enqueue, external);
        cluster.Run(next, CommandType.Enqueue, QuotaBodies.WithUsage(external, new() { AreParentsLeased = true }));
        SyncQuotasCommand sync = SyncQuotasCommand.For(default, [cluster.StoreOf(0).Quotas, cluster.StoreOf(1).Quotas]);
        foreach (bool isDiskLow in new[] { true, false })
        {
            cluster.Run(0, CommandType.SyncQuotas, (sync with { IsDiskLow = isDiskLow }).Encode());
            cluster.Run(queue, CommandType.Ack, ack);
        }
    }
}
