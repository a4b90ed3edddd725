using System.Runtime.CompilerServices;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Commands;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.MessagePack;
using RaftQueue.Pages;
using RaftQueue.Primitives;
using static RaftQueue.Jobs.Tests.Bulk.BulkShard;

namespace RaftQueue.Jobs.Tests.Golden;

/// <summary>
/// The workload of the recorded two-shard cluster: random traffic, and directed steps for the code that only large states or rare
/// situations reach. Large batches repeat a short pattern, so that they compress well.
/// </summary>
internal sealed partial class ClusterWorkload(RecordedCluster cluster)
{
    private const long HourMs = 3_600_000;

    private static readonly ReplicatedSettings Settings = new()
    {
        Shards = 2,
        IdempotencyWindowMs = 600_000,
        DefaultKeepMs = 20_000,
        DefaultKeepDeadMs = 60_000,
        OperationJobsPerEntry = 4,
        HorizonMs = 1 << 22,
        PagesPerDistrict = 16,
        LargeStatePages = 64,
    };

    /// <param name="atMiddle">Called when the state has many jobs, pending messages and a running operation.</param>
    public static void Run(RecordedCluster cluster, Action atMiddle)
    {
        var workload = new ClusterWorkload(cluster);
        cluster.StartTerm();
        workload.UseBuiltInSettings();
        workload.GrowAndShrinkTrees();
        workload.UseManyBlobSizes();
        workload.UseManyKeys();
        workload.ReuseKeys();
        workload.UseManySchedules();
        workload.UseManyLimits();
        workload.UseManyQueues();
        workload.UseManyOrigins();
        workload.RunRareCases();
        workload.UseJobLogs();
        workload.UseClaims();
        workload.ShareResults();
        workload.TakeTurns();
        workload.PrefetchInGroups();
        workload.UseOrderedBatches();
        workload.CancelTrees();
        workload.ExhaustCapacity();
        workload.ExhaustQuotas();
        workload.UseAccessTokens();
        workload.UseSafeDefaults();
        workload.Configure(Settings);
        workload.UseLongJobs();
        workload.PatchStates();
        workload.UseMessages();
        workload.SucceedWithUnreadMessages();
        workload.RunAround(trafficSteps: 700, () =>
        {
            atMiddle();
            workload.PauseDelivery();
            cluster.Now += 1_000;
            cluster.Restore();
        });
        workload.UseAccessTokens();
        workload.FillAuditLog();
    }

    public static void RunUpgrade(RecordedCluster cluster, byte version)
    {
        var workload = new ClusterWorkload(cluster);
        workload.RunAround(trafficSteps: 200, () => cluster.StartTerm(version));
        workload.UseAccessTokens();
        workload.UseLongJobs();
    }

    private static IEnumerable<PlainJob> Jobs(int count, Func<int, PlainJob> job) => Enumerable.Range(0, count).Select(job);

    /// <summary>Runs traffic before and after an event that interrupts work in progress, and then drains the state.</summary>
    private void RunAround(int trafficSteps, Action interruption)
    {
        Configure(Settings);
        var traffic = new MixedTraffic(cluster, seed: 1);
        traffic.Run(trafficSteps);
        string from = QueueOf(0, "moving");
        cluster.Enqueue(from, Jobs(400, i => new() { DelayMs = 1_000 * (i * 7 % 40), Group = i % 5 == 0 ? "g" : null }));
        cluster.Lease(from, 3, key: (1, 1));
        byte[] move = Bulk(BulkAction.Move, new() { Queue = from, CreatedAfter = 0 }, to: QueueOf(1, "moving"));
        for (int i = 0; i < 25; i++)
            cluster.Advance(0, TickCommand.MaxPercent);
        cluster.Deliver(from: 0, isConfirmed: false);
        interruption();
        cluster.Advance(1);
        cluster.Advance(1);
        cluster.Run(from, CommandType.StopMove, Bodies.StopMove(ResultText.OperationOf(CommandType.Bulk, move)!.Value.Number));
        traffic.Run(trafficSteps);
        Configure(Settings with { OperationJobsPerEntry = 1_000 });
        cluster.Settle(HourMs);
        cluster.RunEverywhere(CommandType.Bulk, Bodies.Bulk(BulkAction.Cancel, new()));
        cluster.Settle();
        cluster.Settle(HourMs);
    }

    private void Configure(ReplicatedSettings settings) => cluster.RunEverywhere(CommandType.Settings, Bodies.Settings(settings));

    private byte[] Bulk(BulkAction action, ModelFilter filter, string? to = null) =>
        cluster.Run(filter.Queue!, CommandType.Bulk, Bodies.Bulk(action, filter, to: to));

    private void DeleteQueue(string queue)
    {
        cluster.Run(queue, CommandType.DeleteQueue, Bodies.DeleteQueue(queue, force: true));
        cluster.Settle();
    }

    private void PauseDelivery()
    {
        foreach ((ulong holder, long durationMs) in new[] { (1UL, 2_000L), (2UL, 2_000L), (1UL, 0L), (2UL, 5_000L) })
        {
            var pause = new PauseDeliveryCommand(holder, durationMs);
            cluster.Run(1, CommandType.PauseDelivery, Command.Encode((in MessagePackWriter writer) => pause.Write(writer)));
            cluster.Deliver(from: 0, isConfirmed: false);
        }
    }

    /// <summary>Takes jobs through their lifecycle before the first settings arrive, which pins the built-in defaults.</summary>
    private void UseBuiltInSettings()
    {
        string queue = QueueOf(0, "plain");
        cluster.Enqueue(queue, Jobs(3, _ => new()));
        cluster.Run(queue, CommandType.Lease, Bodies.Lease([queue]));
        cluster.Run(queue, CommandType.Ack, Bodies.Ack(cluster.Lease(queue, 1), idempotency: (0, 0)));
        // More attempts than a job retains, which also reach the maximum backoff.
        for (int i = 0; i < 27; i++)
        {
            cluster.Run(queue, CommandType.Nack, Bodies.Nack(cluster.Lease(queue, 2), $"error {i}"));
            cluster.Now += 2 * HourMs;
        }

        cluster.Settle(1_000 * HourMs);
    }

    /// <summary>Builds trees of three levels and empties them out of order, through timer backlogs and bulk operations.</summary>
    private void GrowAndShrinkTrees()
    {
        string queue = QueueOf(0, "large");
        Configure(Settings with { OperationJobsPerEntry = 1_000, LargeStatePages = 1_200, DefaultKeepMs = 0 });
        cluster.Enqueue(queue, Jobs(64_000, i => new()
                {
                    Payload = null,
                    DelayMs = HourMs + (i % 50 * 1_000),
                    Type = i % 50 is > 10 and < 40 ? "middle" : null,
                }));
        Bulk(BulkAction.Cancel, new() { Queue = queue, Type = "middle" });
        cluster.Settle();
        cluster.Advance(HourMs + 4_000);
        cluster.Lease(queue, 300, leaseMs: 1);
        cluster.Enqueue(queue, new PlainJob());
        cluster.Settle(2);
        cluster.Run(queue, CommandType.Purge, Bodies.Operation(queue));
        cluster.Lease(queue, 100);
        cluster.Settle();
        DeleteQueue(queue);
    }

    /// <summary>Fills and thins out the cell pages of all sizes in many districts, and uses chains of pages.</summary>
    private void UseManyBlobSizes()
    {
        string queue = QueueOf(1, "blobs");
        Configure(Settings with { OperationJobsPerEntry = 1_000, PagesPerDistrict = 2, DefaultKeepMs = 0 });
        PlainJob Sized(int bytes, int i) =>
            new()
            {
                Payload = new string('b', bytes),
                Bytes = true,
                DelayMs = 60_000 * (i % 60),
                Type = i / 60 % 3 == 0 ? null : "thinned",
            };
        cluster.Enqueue(queue, Jobs(280, i => Sized(1 + (i * 8), i)).Concat(Jobs(8, i => Sized(4_088 + i, i))));
        cluster.Enqueue(queue, Jobs(600, i => Sized(500, i)).Append(Sized(70_000, 0)));
        Bulk(BulkAction.Cancel, new() { Queue = queue, Type = "thinned" });
        cluster.Settle();
        cluster.Enqueue(queue, Jobs(300, i => Sized(500, i) with { DelayMs = 13_000 * i }));
        cluster.Settle(HourMs / 2);
        List<LeaseToken> tokens = cluster.Lease(queue, 300);
        cluster.Run(queue, CommandType.Extend, Bodies.Extend(tokens[..3], 1_000, $"\"{new string('p', 9_000)}\""));
        cluster.Run(queue, CommandType.Reschedule, Bodies.Reschedule(tokens[..200], HourMs / 4));
        cluster.Run(queue, CommandType.Nack, Bodies.Nack(tokens[200..], new string('e', 200), HourMs / 3));
        cluster.Settle(HourMs / 4);
        DeleteQueue(queue);
    }

    /// <summary>Grows and shrinks the hash indexes of unique and idempotency keys, and evicts keys from a full table.</summary>
    private void UseManyKeys()
    {
        string queue = QueueOf(1, "keys");
        Configure(Settings with { OperationJobsPerEntry = 1_000, MaxIdempotencyKeys = 500 });
        cluster.Enqueue(queue, Jobs(4_000, i => new()
                {
                    Payload = null,
                    Key = $"{i}",
                    Until = UniqueUntil.Window,
                    WindowMs = 100_000,
                }));
        void EnqueueWithKeys(int first, int count) =>
            cluster.Apply(
                1,
                [
                    .. Enumerable
                        .Range(first, count)
                        .Select(key =>
                            cluster.Request(CommandType.Enqueue, Bodies.Enqueue(queue, true, [new PlainJob()], (key, 0)))
                        ),
                ]
            );
        EnqueueWithKeys(first: 100, count: 502);
        cluster.Now += JobLimits.MinIdempotencyMs;
        EnqueueWithKeys(first: 595, count: 20);
        DeleteQueue(queue);
        cluster.Settle(HourMs);
    }

    /// <summary>Reuses unique keys so often that their former holders overflow the buckets of the index.</summary>
    private void ReuseKeys()
    {
        string queue = QueueOf(1, "reused");
        for (int round = 0; round < 19; round++)
        {
            cluster.Enqueue(queue, Jobs(200, i => new()
                    {
                        Payload = null,
                        Key = $"{i}",
                        Until = UniqueUntil.Leased,
                    }));
            cluster.Lease(queue, 200, leaseMs: 1_000 + round);
        }

        DeleteQueue(queue);
    }

    /// <summary>Creates and removes so many schedules that the directory of their pages gains and loses a level.</summary>
    private void UseManySchedules()
    {
        int count = 1_025 * (PageStore.PageSize / Unsafe.SizeOf<ScheduleRecord>());
        void ForAll(CommandType type, Func<string, byte[]> body) =>
            cluster.Apply(0, [.. Enumerable.Range(0, count).Select(i => new Command(type, Incarnation.None, 0, body($"s{i}")))]);
        ForAll(CommandType.PutSchedule, name => Bodies.PutSchedule(name, new() { EveryMs = 1_000 }));
        ForAll(CommandType.DeleteSchedule, name => Bodies.Schedule(name));
    }

    /// <summary>Frees and reuses pages of limits, and starts jobs for longer than a queue's history of starts lasts.</summary>
    private void UseManyLimits()
    {
        string queue = QueueOf(0, "limited");
        cluster.Run(queue, CommandType.PutLimit, Bodies.PutLimit("n:*", new Limit(5, new RateLimit(100, 1_000, 100))));
        PlainJob Limited(int job) => new() { Payload = null, Limits = [.. Enumerable.Range(0, 8).Select(i => $"n:{job}-{i}")] };
        cluster.Enqueue(queue, Jobs(40, Limited));
        cluster.Run(queue, CommandType.ReserveTurn, new ReserveTurnCommand([.. "n:0-0"u8], [.. "other"u8], 5_000).Encode());
        List<LeaseToken> tokens = cluster.Lease(queue, 40);
        cluster.Run(queue, CommandType.Ack, Bodies.Ack(tokens[10..30]));
        cluster.Settle(20_000);
        cluster.Enqueue(queue, Jobs(10, Limited).Concat(Jobs(10, job => Limited(500 + job))));
        cluster.Lease(queue, 20);
        DeleteQueue(queue);
        cluster.Settle(HourMs);
        cluster.Enqueue(queue, Jobs(80, _ => new()));
        for (int i = 0; i < 80; i++)
        {
            cluster.Now += 1_000 * (1 + (i % 3));
            cluster.Lease(queue, 1, HourMs);
        }

        DeleteQueue(queue);
    }

    /// <summary>Grows and shrinks the directories of queues, schedules and limits.</summary>
    private void UseManyQueues()
    {
        string[] names =
        [
            .. Enumerable.Range(0, 90).Select(i => $"many-{i * 37 % 90}").Where(name => RecordedCluster.ShardOf(name) == 0),
        ];
        void ForAll(CommandType type, Func<string, byte[]> body) =>
            cluster.Apply(0, [.. names.Select(name => cluster.Request(type, body(name)))]);
        ForAll(CommandType.PutLimit, name => Bodies.PutLimit(name, new Limit(1, null)));
        ForAll(CommandType.PutSchedule, name => Bodies.PutSchedule(name, new() { EveryMs = 1_000, Queue = name }));
        ForAll(CommandType.RunSchedule, name => Bodies.Schedule(name));
        ForAll(CommandType.PauseSchedule, name => Bodies.Schedule(name));
        ForAll(CommandType.ResumeSchedule, name => Bodies.Schedule(name));
        ForAll(CommandType.DeleteQueue, name => Bodies.DeleteQueue(name, force: true));
        ForAll(CommandType.DeleteSchedule, name => Bodies.Schedule(name));
        ForAll(CommandType.PutLimit, name => Bodies.PutLimit(name, null));
        cluster.Settle();
    }

    /// <summary>Overflows the table of request numbers with other nodes, and moves a node's window far ahead.</summary>
    private void UseManyOrigins()
    {
        byte[] body = Bodies.Operation(QueueOf(0, "plain"));
        cluster.Apply(
            0,
            [.. Enumerable.Range(1, 70).Select(node => new Command(CommandType.Resume, new Incarnation((ulong)node), 1, body))]
        );
        cluster.RequestNumber += 40_000;
        cluster.RunEverywhere(CommandType.Resume, body);
        cluster.RequestNumber += 1UL << 40;
        cluster.RunEverywhere(CommandType.Resume, body);
        cluster.Apply(0, new Command(CommandType.Resume, Replica.Local, 1, body));
    }
}
