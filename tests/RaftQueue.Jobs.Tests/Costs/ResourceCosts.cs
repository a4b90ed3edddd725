using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using static RaftQueue.Jobs.Tests.Costs.CostScenario;
using static RaftQueue.Jobs.Tests.Formats.UnknownFields;

namespace RaftQueue.Jobs.Tests.Costs;

/// <summary>The commands on queues, schedules, limits, quotas and tokens, mostly with a full table.</summary>
internal static class ResourceCosts
{
    private static readonly Limit s_limit = new(1, null);
    private static readonly PlainSchedule s_schedule = new()
    {
        EveryMs = 1_000,
        Queue = Queue,
        Job = new() { Payload = Members },
    };

    public static CostCase[] Cases { get; } =
    [
        new(CommandType.Settings, "A new retention for 10,000 queues", s =>
            s.After(AddQueues, Bodies.Settings(new() { Shards = 1, DefaultKeepFinished = 0 }))
        ),
        new(CommandType.Checkpoint, "Any", _ => Bodies.Empty()),
        new(CommandType.TestOnly, "Any", s => s.After(Upgrade, Bodies.Empty())),
        new(CommandType.PauseDelivery, "Any", _ => DeliveryPauseTests.Pause(holder: 1, durationMs: 100)),
        new(CommandType.ClaimName, "Any", _ => NameBodies.Claim(NameClaim.Of(bucket: 1, ballot: 2))),
        new(CommandType.PutQueue, "Patches the largest defaults", s =>
            s.After(SetDefaults, Bodies.PutQueue(Queue, false, Map("defaults", Map("headers", Map($"{0:D31}", ""))).Write))
        ),
        new(CommandType.Pause, "The largest defaults", s => s.After(SetDefaults, Bodies.Operation(Queue))),
        new(CommandType.Resume, "The largest defaults", s => s.After(SetDefaults, Bodies.Operation(Queue))),
        new(CommandType.NameQueue, "10,000 queues", s =>
            s.After(AddQueues, Pack(null, Pack("a", "source", Command.Encode((in writer) => writer.WriteBool(true)))))
        ),
        new(CommandType.PutSchedule, "Replaces 1 MB", s => s.After(AddSchedule, Bodies.PutSchedule("s", s_schedule))),
        new(CommandType.MovedSchedule, "1 MB", _ => NameBodies.MovedSchedule("s", s_schedule, JobLimits.MaxTimeMs)),
        new(CommandType.DeleteSchedule, "1 MB", OnSchedule),
        new(CommandType.PauseSchedule, "1 MB", OnSchedule),
        new(CommandType.ResumeSchedule, "1 MB", OnSchedule),
        new(CommandType.RunSchedule, "1 MB of members, 64 pointers", OnSchedule),
        new(CommandType.BackfillSchedule, "1,000 jobs of 16 KB", s => Backfill(s, 1_000, 16_000)),
        new(CommandType.BackfillSchedule, "200 jobs with the largest defaults", s =>
            Backfill(s.Configure(LargestDefaults()), 200, 1)
        ),
        new(CommandType.BackfillSchedule, "1 MB of members, 64 pointers", s => BackfillOnce(s)),
        new(CommandType.ScheduleTimes, "16 due runs of 1 MB, 64 pointers", DueTimes),
        new(CommandType.PutLimit, "80,000 limits in use", s => s.After(UseLimits, Bodies.PutLimit("n*", s_limit))),
        new(CommandType.LimitChanged, "80,000 limits in use", s => s.After(UseLimits, NameBodies.LimitChanged("n*", s_limit))),
        new(CommandType.LimitPermits, "The largest request", s =>
            s.After(UseLimits, Pack(null, Pack("n0-0", 1, null, int.MaxValue, 0, 0, 0)))
        ),
        new(CommandType.ReserveTurn, "80,000 limits in use", s => s.After(UseLimits, Pack("n0-0", "q", 5_000))),
        new(CommandType.PutQuota, "1,000 quotas and 10,000 queues", s =>
            s.After(_ => AddQueues(s.Run(CommandType.SyncQuotas, Quotas(s))), QuotaBodies.Put("*", maxBytes: 1))
        ),
        new(CommandType.SyncQuotas, "1,000 new quotas and 10,000 queues", s => s.After(AddQueues, Quotas(s))),
        new(CommandType.CreateToken, "2,000 secrets", s => s.After(AddTokens, AccessBodies.Create(AccessBodies.Token("t")))),
        new(CommandType.DeleteToken, "2,000 secrets", s => s.After(AddTokens, AccessBodies.Delete("t0"))),
        new(CommandType.TokenUsed, "2,000 secrets", s => s.After(AddTokens, AccessBodies.Used(1))),
        new(CommandType.ValidTokens, "2,000 secrets", s =>
            AccessBodies.Valid(JobLimits.MaxSecrets, s.Many(JobLimits.MaxSecrets, i => (ulong)i + 1))
        ),
        new(CommandType.Audit, "A full log of different entries", s =>
            s.After(_ => s.Run(CommandType.Audit, s.Many(JobLimits.MaxAuditEntries, Audit)), Audit(0))
        ),
    ];

    private static void Upgrade(CostScenario s) => s.Shard.Store.Tables.Root.ClusterVersion = Primitives.ClusterVersions.TestOnly;

    private static void SetDefaults(CostScenario s) => s.Configure(LargestDefaults());

    private static void AddQueues(CostScenario s) => s.Run(CommandType.Pause, s.Many(9_999, i => Bodies.Operation($"q{i}")));

    private static void AddSchedule(CostScenario s) =>
        s.DeriveKeys().Run(CommandType.PutSchedule, Bodies.PutSchedule("s", s_schedule));

    private static byte[] OnSchedule(CostScenario s) => s.After(AddSchedule, Bodies.Schedule("s"));

    private static byte[] Backfill(CostScenario s, int jobs, int payloadBytes)
    {
        var job = new PlainJob
        {
            Payload = new string('x', payloadBytes),
            Bytes = true,
            Key = "k",
            Until = UniqueUntil.Window,
        };
        s.Run(CommandType.PutSchedule, Bodies.PutSchedule("s", s_schedule with { Job = job }));
        return Bodies.Backfill("s", s.Shard.Replica.Schedule("s").Tag!.Value, s.Many(jobs, i => i + 1L));
    }

    /// <summary>A derived key allows only one job.</summary>
    private static byte[] BackfillOnce(CostScenario s)
    {
        AddSchedule(s);
        return Bodies.Backfill("s", s.Shard.Replica.Schedule("s").Tag!.Value, [1]);
    }

    private static byte[] DueTimes(CostScenario s)
    {
        AddSchedule(s);
        ScheduleTiming timing = s.Shard.Store.AwaitingTimes().Single();
        s.Shard.Now += 20_000;
        return Bodies.ScheduleTimes("s", timing.Number, timing.AfterMs, s.Many(16, i => timing.AfterMs + (1_000L * (i + 1))));
    }

    private static void UseLimits(CostScenario s)
    {
        s.Run(CommandType.PutLimit, Bodies.PutLimit("n*", s_limit));
        PlainJob[] jobs = s.Many(10_000, i => new PlainJob
        {
            Limits = [.. Enumerable.Range(0, JobLimits.MaxLimits).Select(each => $"n{i}-{each}")],
        });
        s.Lease([.. s.Shard.Enqueue(Queue, jobs)]);
    }

    private static byte[] Quotas(CostScenario s) =>
        QuotaBodies.Sync(1, s.Many(999, i => (new Quota($"q{i:D3}*", null, 1L << 40), default(QuotaUsage))));

    private static void AddTokens(CostScenario s) =>
        s.Run(CommandType.CreateToken, s.Many(JobLimits.MaxSecrets - 1, i => AccessBodies.Create(AccessBodies.Token($"t{i}"))));

    private static byte[] Audit(int number) => AccessBodies.Audit(AccessBodies.Entry("t", detail: $"{number}"));
}
