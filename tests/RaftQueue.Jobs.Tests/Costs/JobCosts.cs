using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Primitives;
using static RaftQueue.Jobs.Tests.Costs.CostScenario;
using static RaftQueue.Jobs.Tests.Formats.UnknownFields;

namespace RaftQueue.Jobs.Tests.Costs;

/// <summary>The commands that create, change and remove jobs. A join is a job with 10,000 dependencies.</summary>
internal static class JobCosts
{
    private static readonly PlainJob s_large = new() { Payload = Megabyte, Tags = Tags };

    public static CostCase[] Cases { get; } =
    [
        new(CommandType.Enqueue, "8 MB of members, 64 pointers", s =>
            Batch(s.DeriveKeys().Many(8, _ => new PlainJob { Payload = Members }))
        ),
        new(CommandType.Enqueue, "999 conflicts with a derived key", ConflictWithDerivedKey, ResultCode.UniqueConflict),
        new(CommandType.Enqueue, "1,000 jobs with the largest defaults", s =>
            Batch(s.Configure(LargestDefaults()).Many(1_000, _ => new PlainJob()))
        ),
        new(CommandType.Enqueue, "1,000 replacements of a join", ReplaceJoin),
        new(CommandType.Enqueue, "Depends on 64 MB of results", s =>
            Batch(new PlainJob { DependsOn = [.. s.LargeResults().Select(Bodies.DependencyOn)] })
        ),
        new(CommandType.Cancel, "A join", s => Bodies.CancelOrRetry(s.Joins(2)[0])),
        new(CommandType.Retry, "A join, by force", s => Bodies.ForceRetry(s.Joins(2, isDead: true)[0])),
        new(CommandType.Change, "1 MB for a join", s => Bodies.Change(s.Joins(2)[0], ChangedFields.All, s_large)),
        new(CommandType.Complete, "1 MB for 10,000 dependents", CompleteForDependents),
        new(CommandType.Purge, "100 joins", s => s.After(_ => s.Joins(100), Bodies.Operation(Queue))),
        new(CommandType.Redrive, "100 joins", s => s.After(_ => s.Joins(100, isDead: true), Bodies.Operation(Queue))),
        new(CommandType.DeleteQueue, "100 leased joins", s =>
            s.After(_ => s.Lease(s.Joins(100)), Bodies.DeleteQueue(Queue, force: true))
        ),
        new(CommandType.Bulk, "Moves 140 jobs of 1 MB", s => s.After(_ => s.Enqueue(140, s_large), Move)),
        new(CommandType.Bulk, "Compares 100 tags of 1,000 jobs", s =>
            s.After(
                _ => s.Enqueue(1_000, new() { Tags = Tags }),
                Bodies.Bulk(BulkAction.Cancel, new() { Tags = [.. Tags.Skip(1).Select(_ => Tags[^1]), "absent"] })
            )
        ),
        new(CommandType.StopMove, "A move of 20,000 jobs", StopMove),
        new(CommandType.RemoveHistory, "100 joins", s => QuotaBodies.RemoveHistory(AgedJoins(s, 60_000))),
        new(CommandType.Tick, "The retention of 100 joins ends", s => s.After(_ => AgedJoins(s, DayMs), Bodies.Tick(400))),
        new(CommandType.DeadLetter, "1 MB with the largest defaults", s =>
            s.After(_ => s.Configure(LargestDefaults()), Bodies.DeadLetter(Queue, s_large))
        ),
        new(CommandType.MovedJob, "1 MB with the largest defaults", s =>
            s.After(
                _ => s.Configure(LargestDefaults()),
                Pack(
                    null,
                    Pack(
                        Queue,
                        Pack(5, 1, 5, "there"),
                        Command.Encode(s_large.Write),
                        Command.Encode((in writer) => writer.WriteBool(true))
                    )
                )
            )
        ),
        new(CommandType.FollowUps, "1,000 jobs with the largest defaults", s =>
            ItemBodies.FollowUps(s.Configure(LargestDefaults()).Many(1_000, _ => new ModelFollowUp(Queue, new())))
        ),
        new(CommandType.HoldDependencies, "64 MB of results", s => Bodies.HoldDependencies(s.LargeResults())),
        new(CommandType.Await, "64 MB of results", s =>
            Bodies.Await(
                new ShardId(1),
                [.. s.LargeResults().Select(id => Bodies.DependencyOn(id) with { Number = id.Sequence })]
            )
        ),
        new(CommandType.DependencyChanged, "The longest error for 1,000 subscriptions", ReportFailure),
        new(CommandType.Delivered, "10,000 subscriptions", s => Bodies.Delivered(Subscribe(s, 10_000).From, null)),
    ];

    private static byte[] Move => Bodies.Bulk(BulkAction.Move, new() { Queue = Queue }, to: "other");

    private static byte[] Batch(params PlainJob[] jobs) => Bodies.Enqueue(Queue, single: false, jobs);

    private static byte[] ConflictWithDerivedKey(CostScenario s)
    {
        string[] pointers = ["/0"];
        s.Configure(Map("uniqueBy", pointers));
        return Batch([
            new() { Payload = Members },
            .. s.Many(999, _ => new PlainJob { Key = "[1]", OnConflict = ConflictChoice.Reject }),
        ]);
    }

    private static byte[] ReplaceJoin(CostScenario s)
    {
        Dependency[] parts = [.. s.Enqueue(10_000, new(), "parts").Select(Bodies.DependencyOn)];
        var join = new PlainJob
        {
            Key = "k",
            OnConflict = ConflictChoice.Replace,
            DependsOn = parts,
        };
        return Batch(s.Run(CommandType.Enqueue, Batch(join)).Many(1_000, _ => join with { DependsOn = [parts[^1]] }));
    }

    private static byte[] CompleteForDependents(CostScenario s)
    {
        JobId external = s.Enqueue(2, new() { IsExternal = true })[0];
        s.Enqueue(10_000, new() { DependsOn = [Bodies.DependencyOn(external)] });
        return ItemBodies.Complete(external, Megabyte);
    }

    private static byte[] StopMove(CostScenario s)
    {
        s.Enqueue(20_000, new());
        return Bodies.StopMove(s.Run(CommandType.Bulk, Move).Shard.Store.Tables.Operations.Running[0].Record.Number);
    }

    private static JobId[] AgedJoins(CostScenario s, long ageMs)
    {
        JobId[] joins = s.Succeed(s.Joins(100));
        s.Shard.Now += ageMs;
        return joins;
    }

    private static Views.ShardMessage Subscribe(CostScenario s, int count)
    {
        Dependency[] remote = s.Many(count, i => Bodies.DependencyOn(new JobId((ulong)i + 1, new ShardId(1), i + 1)));
        s.Run(CommandType.Settings, Bodies.Settings(new() { Shards = 2 }));
        return s.Run(CommandType.Enqueue, Batch(new PlainJob { DependsOn = remote })).Shard.Store.Messages().Single();
    }

    private static byte[] ReportFailure(CostScenario s)
    {
        Assert.True(AwaitCommand.TryRead(Subscribe(s, DependencyChangedCommand.MaxNumbers).Body, out AwaitCommand sent));
        List<ulong> numbers = [];
        while (sent.TryNext(out Dependency one))
            numbers.Add(one.Number);
        (JobReason, string) failure = (JobReason.Nacked, new string('e', JobLimits.MaxErrorBytes));
        return Bodies.DependencyChanged(numbers[0], 1, DependencyStatus.Failed, false, null, null, [.. numbers[1..]], failure);
    }
}
