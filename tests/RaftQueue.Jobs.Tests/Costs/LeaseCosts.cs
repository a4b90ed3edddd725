using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using static RaftQueue.Jobs.Tests.Costs.CostScenario;

namespace RaftQueue.Jobs.Tests.Costs;

/// <summary>The commands of workers.</summary>
internal static class LeaseCosts
{
    public static CostCase[] Cases { get; } =
    [
        new(CommandType.Lease, "100 joins", s => s.After(_ => s.Joins(100), Bodies.Lease([Queue], 1_000))),
        new(CommandType.Lease, "1,000 jobs during 64 scans for tags", s =>
            s.After(_ => Scan(s, Tagged(s)), Bodies.Lease([Queue], 1_000))
        ),
        new(CommandType.Ack, "500,000 follow-up jobs", s => FanOut(s, items: 500)),
        new(CommandType.Ack, "4,000 follow-up jobs with the largest defaults", s =>
            FanOut(s.Configure(LargestDefaults()), items: 4)
        ),
        new(CommandType.Ack, "Evicts 100 joins", s => Bodies.Ack(s.Configure(Map("keepFinished", 0L)).Lease(s.Joins(100)))),
        new(CommandType.Nack, "200 dead letters of 1 MB", s =>
            Bodies.Nack(
                s.Configure(Map("deadLetterQueue", "dead")).Lease(s.Enqueue(200, new() { Payload = Megabyte })),
                dead: true
            )
        ),
        new(CommandType.Nack, "200 dead letters with states of 1 MB", s =>
            Bodies.Nack(WithLargeStates(s.Configure(Map("deadLetterQueue", "dead"))), dead: true)
        ),
        new(CommandType.Extend, "1,000 lines for a full log", AppendToFullLog),
        new(CommandType.Extend, "1,000 patches of a state with 100,000 members", PatchLargeState),
        new(CommandType.Release, "100 waits with 10,000 references each", WaitForChildren),
        new(CommandType.Reschedule, "1,000 jobs during 64 scans for tags", s =>
            Bodies.Reschedule(Scan(s, s.Lease(Tagged(s))), delayMs: 1)
        ),
        new(CommandType.Revoke, "1,000 jobs with the most tags", s => Bodies.Release(s.Lease(Tagged(s)))),
    ];

    private static JobId[] Tagged(CostScenario s) => s.Enqueue(1_000, new() { Tags = Tags });

    private static LeaseToken[] WithLargeStates(CostScenario s)
    {
        LeaseToken[] tokens = s.Lease(s.Enqueue(200, new()));
        foreach (LeaseToken token in tokens)
            s.Run(
                CommandType.Extend,
                ItemBodies.Of(CommandType.Extend, [new(token) { LeaseMs = DayMs, Resume = new(Megabyte) }])
            );
        return tokens;
    }

    /// <summary>Starts operations that must examine each job before it changes.</summary>
    private static T Scan<T>(CostScenario s, T jobs)
    {
        byte[] body = Bodies.Bulk(BulkAction.Cancel, new() { Queue = Queue, Tags = [.. Tags[1..], "absent"] });
        s.Shard.RunTogether(s.Many(JobLimits.MaxRunningOperations, _ => new Command(CommandType.Bulk, default, 0, body)));
        return jobs;
    }

    private static byte[] FanOut(CostScenario s, int items) =>
        Bodies.Ack(
            s.Lease(s.Enqueue(items, new())),
            followUps: s.Many(1_000, _ => new ModelFollowUp(Queue, new() { Payload = null }))
        );

    private static byte[] AppendToFullLog(CostScenario s)
    {
        LeaseToken token = s.Lease(s.Enqueue(2, new()))[0];
        s.Run(CommandType.Extend, Bodies.Extend([token], DayMs, logs: s.Many(4_096, _ => new ModelLog.Line(""))));
        return ItemBodies.Of(
            CommandType.Extend,
            s.Many(1_000, i => new ModelItem(token) { LeaseMs = DayMs, Logs = [new($"{i}")] })
        );
    }

    private static byte[] PatchLargeState(CostScenario s)
    {
        var extend = new ModelItem(s.Lease(s.Enqueue(2, new()))[0]) { LeaseMs = DayMs };
        string members = string.Join(',', Enumerable.Range(0, 100_000).Select(i => $"\"{i}\":0"));
        s.Run(
            CommandType.Extend,
            ItemBodies.Of(CommandType.Extend, [extend with { Resume = new($"{{\"a\":{{{members}}}}}", Sequence: 0) }])
        );
        return ItemBodies.Of(
            CommandType.Extend,
            s.Many(1_000, i => extend with { Patch = new("""[{"op":"add","path":"/a/0","value":1}]""", i, i + 1) })
        );
    }

    private static byte[] WaitForChildren(CostScenario s)
    {
        ModelFollowUp[] children = s.Many(140, i => new ModelFollowUp(Queue, new() { DependsOn = First(i) }));
        LeaseToken[] tokens = s.Lease(s.Enqueue(100, new()));
        return ItemBodies.Of(
            CommandType.Release,
            [.. tokens.Select(token => new ModelItem(token) { FollowUps = children, DependsOn = First(children.Length) })]
        );

        static Dependency[] First(int count) => [.. Enumerable.Range(0, count).Select(i => new Dependency { EarlierJob = i })];
    }
}
