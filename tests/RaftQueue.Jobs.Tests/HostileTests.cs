using System.Globalization;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Tests;

/// <summary>Tests malformed input, and environment settings that must not affect the state.</summary>
public sealed class HostileTests
{
    private const ulong Seed = 20240607;

    private static readonly PlainSchedule Bounded = new()
    {
        EveryMonths = 1,
        StartAtMs = 1_000_000,
        EndAtMs = 1_005_000,
    };

    [Fact]
    [Trait("Category", "Long")]
    public void GarbageBodiesAreInvalidCommandsAndChangeNoJob()
    {
        using var shard = new Shard();
        JobId id = shard.Enqueue("q", new PlainJob { Key = "k", Tags = ["t"] })[0];
        List<LeaseToken> tokens = shard.Lease("q", 1, 1_000_000);
        var caller = new PlainCaller(shard.CreateToken("caller"), "q*,r", Owner: 5);
        (CommandType Type, byte[] Body)[] good =
        [
            .. ValidJobCommands(id, tokens),
            .. ValidLongJobCommands(id, tokens[0]),
            .. ValidQueueAndScheduleCommands(),
            .. ValidAccessCommands(caller, tokens),
        ];
        foreach ((CommandType type, byte[] body) in good)
        {
            for (int length = 0; length < body.Length; length++)
                Assert.StartsWith("InvalidCommand", shard.Run(type, body[..length]), StringComparison.Ordinal);
        }

        Assert.Contains("State = Leased", shard.Text(id), StringComparison.Ordinal);
        var random = new SplitMix64(Seed);
        for (int i = 0; i < 20_000; i++)
        {
            (CommandType type, byte[] body) = good[random.NextBelow(good.Length)];
            byte[] changed = [.. body];
            for (long flips = 1 + random.NextBelow(3); flips > 0; flips--)
                changed[random.NextBelow(changed.Length)] = (byte)random.NextUInt64();
            shard.Now += 1;
            shard.Replica.Apply(
                Entries.Build(shard.Store.AppliedIndex.Next.Value, shard.Now, [new Command(type, Incarnation.None, 0, changed)])
            );
        }

        shard.Replica.Reopen(); // whatever was accepted can be read again
    }

    [Fact]
    public void AccessCommandsWithValuesOutOfRangeAreInvalid()
    {
        using var shard = new Shard();
        AccessToken token = AccessBodies.Token("name");
        AuditEntry entry = AccessBodies.Entry("name");
        ulong id = shard.CreateToken("name");
        string[] patterns = ["", "a,", "a*b", "**", "a b", string.Join(',', Enumerable.Repeat("a", QueuePatterns.MaxCount + 1))];
        AccessToken[] tokens =
        [
            token with
            {
                Name = "",
            },
            token with
            {
                Roles = Roles.None,
            },
            token with
            {
                Roles = Roles.Any + 1,
            },
            token with
            {
                SessionHash = new byte[AccessToken.HashBytes - 1],
            },
            token with
            {
                ExpiresAtMs = long.MaxValue,
            },
            .. patterns.Select(queues => token with { Queues = System.Text.Encoding.ASCII.GetBytes(queues) }),
        ];
        AuditEntry[] entries =
        [
            entry with
            {
                Role = Roles.Read | Roles.Work,
            },
            entry with
            {
                Count = 0,
            },
            entry with
            {
                Action = "two\nlines",
            },
            entry with
            {
                Detail = new string('x', AuditEntry.MaxTextLength + 1),
            },
        ];
        (CommandType Type, byte[] Body)[] invalid =
        [
            .. tokens.Select(each => (CommandType.CreateToken, AccessBodies.Create(each))),
            .. entries.Select(each => (CommandType.Audit, AccessBodies.Audit(each))),
            .. patterns.Select(queues => (CommandType.Pause, new PlainCaller(id, queues).AddTo(Bodies.Operation("q")))),
            (CommandType.Pause, Commands.CommandEnvelope.WithCaller(Bodies.Operation("q"), [0x01])),
            (CommandType.DeleteToken, AccessBodies.Delete("name", (SecretChoice)3)),
            (CommandType.ValidTokens, AccessBodies.Valid(9, 2, 2)),
            (
                CommandType.ValidTokens,
                AccessBodies.Valid(9_000, [.. Enumerable.Range(1, JobLimits.MaxSecrets + 1).Select(i => (ulong)i)])
            ),
        ];
        Assert.All(invalid, command => Assert.Equal(ResultCode.InvalidCommand, shard.RunAs(null, command.Type, command.Body)));
    }

    [Fact]
    public void ScheduleCommandsWithValuesOutOfRangeAreInvalid()
    {
        using var shard = new Shard();
        shard.Run(CommandType.PutSchedule, Bodies.PutSchedule("s", Bounded));
        long tag = shard.Replica.Schedule("s").Tag!.Value;
        PlainSchedule[] schedules =
        [
            Bounded with
            {
                StartAtMs = null,
            },
            Bounded with
            {
                EveryMs = 1_000,
            },
            Bounded with
            {
                Cron = "0 0 1 * *",
            },
            .. new[] { 0, ScheduleSpec.MaxEveryMonths + 1 }.Select(months => Bounded with { EveryMonths = months }),
            .. new[] { -1, 0, JobLimits.MaxTimeMs + 1 }.SelectMany(time =>
                new[] { Bounded with { StartAtMs = time }, Bounded with { EndAtMs = time } }
            ),
        ];
        long[][] times =
        [
            [],
            [0],
            [2, 2],
            [2, 1],
            [JobLimits.MaxTimeMs + 1],
            [.. Enumerable.Range(1, JobLimits.MaxBackfillJobs + 1)],
        ];
        (CommandType Type, byte[] Body)[] invalid =
        [
            .. schedules.Select(each => (CommandType.PutSchedule, Bodies.PutSchedule("s", each))),
            .. times.Select(each => (CommandType.BackfillSchedule, Bodies.Backfill("s", tag, each))),
            (CommandType.MovedSchedule, NameBodies.MovedSchedule("s", Bounded, [1], [1L << 48])),
            (CommandType.MovedSchedule, NameBodies.MovedSchedule("s", Bounded, [1], [tag, 2, -1])),
            (CommandType.MovedSchedule, NameBodies.MovedSchedule("s", Bounded, [1], [tag, 2, JobLimits.MaxTimeMs + 1])),
        ];
        Assert.All(invalid, command => Assert.Equal(ResultCode.InvalidCommand, shard.RunAs(null, command.Type, command.Body)));
    }

    private static (CommandType Type, byte[] Body)[] ValidAccessCommands(PlainCaller caller, List<LeaseToken> tokens) =>
        [
            (CommandType.CreateToken, AccessBodies.Create(AccessBodies.Token("name", expiresAtMs: 1_000_500))),
            (CommandType.DeleteToken, AccessBodies.Delete("name", SecretChoice.Older)),
            (CommandType.ValidTokens, AccessBodies.Valid(9, 1, 4)),
            (CommandType.TokenUsed, AccessBodies.Used(caller.TokenId)),
            (CommandType.Audit, AccessBodies.Audit(AccessBodies.Entry("name"))),
            (CommandType.Ack, caller.AddTo(Bodies.Ack(tokens, followUps: [new("r", new PlainJob())]))),
            (CommandType.Bulk, caller.AddTo(Bodies.Bulk(BulkAction.MoveBack, new ModelFilter { Queue = "r" }, (7, 1), "q"))),
        ];

    private static (CommandType Type, byte[] Body)[] ValidJobCommands(JobId id, List<LeaseToken> tokens) =>
        [
            (CommandType.Settings, Bodies.Settings(new ReplicatedSettings())),
            (
                CommandType.Enqueue,
                Bodies.Enqueue(
                    "q",
                    false,
                    [
                        new PlainJob
                        {
                            Key = "x",
                            Tags = ["a"],
                            Headers = ["b", "c"],
                            Retry = RetryPolicy.Default,
                        },
                    ],
                    (1, 1)
                )
            ),
            (CommandType.Lease, Bodies.Lease(["q", "r"], 2, 5, "w")),
            (CommandType.Ack, Bodies.Ack(tokens, "1")),
            (CommandType.Nack, Bodies.Nack(tokens, "e", 1)),
            (CommandType.Extend, Bodies.Extend(tokens, 1_000_000, "5")),
            (CommandType.Release, Bodies.Release(tokens, 5)),
            (CommandType.Reschedule, Bodies.Reschedule(tokens, 5, null, "1", 2)),
            (CommandType.Revoke, Bodies.Release(tokens)),
            (CommandType.Cancel, Bodies.CancelOrRetry(id, 3)),
            (CommandType.Retry, Bodies.CancelOrRetry(id, 3)),
            (CommandType.Retry, Bodies.RetryWithState(id, "[1]", 3)),
            (
                CommandType.Change,
                Bodies.Change(
                    id,
                    ChangedFields.All,
                    new PlainJob
                    {
                        Priority = 3,
                        DelayMs = 5,
                        Tags = ["a"],
                    },
                    3,
                    (2, 1)
                )
            ),
            (CommandType.DeadLetter, Bodies.DeadLetter("r", new PlainJob { Tags = ["a"] }, (6, 1))),
            (CommandType.Delivered, Bodies.Delivered(id, new JobId(1, new ShardId(1), 1))),
            (CommandType.PauseDelivery, DeliveryPauseTests.Pause(holder: 1, durationMs: 0)),
        ];

    private static (CommandType Type, byte[] Body)[] ValidLongJobCommands(JobId id, LeaseToken token)
    {
        Dependency[] first = [new() { EarlierJob = 0 }];
        var item = new ModelItem(token)
        {
            Resume = new("[1]", Sequence: 2),
            FollowUps = [new("q", new PlainJob { IsExternal = true }), new("r", new PlainJob { DependsOn = first })],
            DependsOn = first,
        };
        return
        [
            (CommandType.Release, ItemBodies.Of(CommandType.Release, [item])),
            (CommandType.FollowUps, ItemBodies.FollowUps(item.FollowUps)),
            (CommandType.Complete, ItemBodies.Complete(id, "1")),
            (CommandType.SendMessage, MessageAndTreeBodies.Send(id, "1", "key", "q", "k")),
            (CommandType.Release, MessageAndTreeBodies.AwaitMessage(item.Token, 0)),
            (CommandType.Reschedule, MessageAndTreeBodies.RescheduleAfter(item.Token, 1)),
            (CommandType.CancelTree, MessageAndTreeBodies.CancelTree(id)),
            (CommandType.CancelEvents, MessageAndTreeBodies.CancelEvents(id)),
        ];
    }

    private static (CommandType Type, byte[] Body)[] ValidQueueAndScheduleCommands() =>
        [
            (CommandType.Purge, Bodies.Operation("q", (3, 1))),
            (CommandType.Redrive, Bodies.Operation("q")),
            (CommandType.StopMove, Bodies.StopMove(1)),
            (
                CommandType.Bulk,
                Bodies.Bulk(
                    BulkAction.Retry,
                    new ModelFilter
                    {
                        Queue = "q",
                        States = [JobState.Dead],
                        Tags = ["t"],
                        CreatedAfter = 5,
                    },
                    (4, 1)
                )
            ),
            (CommandType.PutSchedule, Bodies.PutSchedule("s", new PlainSchedule { EveryMs = 1000, TimeZone = "UTC" })),
            (CommandType.PutSchedule, Bodies.PutSchedule("s", Bounded, (8, 1), WriteCondition.Absent)),
            (CommandType.BackfillSchedule, Bodies.Backfill("s", WriteCondition.TagOf(default, 1), [1, 1_000], (9, 1))),
            (CommandType.MovedSchedule, NameBodies.MovedSchedule("s", Bounded, [1_000_100], [1L << 47, 1_000_200, 1_000_300])),
            (CommandType.PauseSchedule, Bodies.Schedule("s", condition: WriteCondition.Exists)),
            (CommandType.PauseSchedule, Bodies.Schedule("s")),
            (CommandType.ResumeSchedule, Bodies.Schedule("s")),
            (CommandType.RunSchedule, Bodies.Schedule("s", (5, 1))),
            (CommandType.DeleteSchedule, Bodies.Schedule("s")),
            (CommandType.ReserveTurn, new ReserveTurnCommand([.. "api"u8], [.. "q"u8], 5_000).Encode()),
            (CommandType.RemoveHistory, QuotaBodies.RemoveHistory(new JobId(1, default, 1))),
            (CommandType.ScheduleTimes, Bodies.ScheduleTimes("s", 5, 1_000_000, 1_000_100, 1_000_200)),
            (
                CommandType.PutQueue,
                Bodies.PutQueue("q", false, new SettingsPatch { KeepFinished = (true, 5), Defaults = [("priority", 3)] }.Write)
            ),
        ];

    [Fact]
    public void ConsensusCommandsChangeNothing()
    {
        using var shard = new Shard();
        shard.Replica.Apply(Entries.Build(1, 5, [new Command((CommandType)CommandFrame.TermStartType, Incarnation.None, 0, [])]));
        Assert.Equal(new LogIndex(1), shard.Store.AppliedIndex);
        Assert.Empty(shard.Replica.Output.Results);
    }

    [Theory]
    [InlineData(",", ".", "-")]
    [InlineData("٫", "٬", "−")]
    [InlineData(";", "'", "~")]
    public void CultureDoesNotMatter(string point, string group, string minus)
    {
        // The program runs without culture data, so this builds a synthetic culture with different number symbols.
        var culture = (CultureInfo)CultureInfo.InvariantCulture.Clone();
        culture.NumberFormat.NumberDecimalSeparator = point;
        culture.NumberFormat.NumberGroupSeparator = group;
        culture.NumberFormat.NegativeSign = minus;
        culture.NumberFormat.PositiveSign = minus + minus;
        CultureInfo before = CultureInfo.CurrentCulture;
        using var here = new Shard();
        using var there = new Shard();
        RunScenario(here);
        try
        {
            CultureInfo.CurrentCulture = culture;
            RunScenario(there);
        }
        finally
        {
            CultureInfo.CurrentCulture = before;
        }

        ModelRun.AssertSamePages(here.Replica, there.Replica);
    }

    [Fact]
    public void ForgedTokensAndIdsFindNothing()
    {
        using var shard = new Shard();
        JobId id = shard.Enqueue("q", new PlainJob())[0];
        LeaseToken token = shard.Lease("q")[0];
        JobId[] wrong =
        [
            id with
            {
                Slot = id.Slot + 1,
            },
            id with
            {
                Slot = 0,
            },
            id with
            {
                Slot = -1,
            },
            id with
            {
                Slot = JobId.MaxSlot,
            },
            id with
            {
                Slot = long.MinValue,
            },
            id with
            {
                Sequence = id.Sequence + 1,
            },
            id with
            {
                Sequence = 0,
            },
        ];
        foreach (JobId other in wrong)
        {
            Assert.Equal("none", shard.Text(other));
            Assert.EndsWith(
                "LeaseLost",
                shard.Run(CommandType.Ack, Bodies.Ack([token with { Job = other }])),
                StringComparison.Ordinal
            );
            Assert.StartsWith(
                "JobNotFound",
                shard.Run(CommandType.Cancel, Bodies.CancelOrRetry(other)),
                StringComparison.Ordinal
            );
        }

        Assert.Equal("none", shard.Text(id with { Shard = new ShardId(1) }));
        Assert.EndsWith(
            "LeaseLost",
            shard.Run(CommandType.Ack, Bodies.Ack([token with { Fence = token.Fence + 1 }])),
            StringComparison.Ordinal
        );
        Assert.EndsWith("Ok", shard.Run(CommandType.Ack, Bodies.Ack([token])), StringComparison.Ordinal);
    }

    [Fact]
    public void IdsAndTokensRoundTripAndInvalidTextIsRejected()
    {
        var id = new JobId(ulong.MaxValue - 5, new ShardId(513), JobId.MaxSlot - 1);
        Assert.True(JobId.TryParse(System.Text.Encoding.ASCII.GetBytes(id.ToString()), out JobId back));
        Assert.Equal(id, back);
        Assert.True(JobId.TryParse(System.Text.Encoding.ASCII.GetBytes(id.ToUuid()), out back) && back == id);
        Assert.True(string.CompareOrdinal(new JobId(9, default, 70).ToString(), new JobId(10, default, 3).ToString()) < 0);
        foreach (ulong fence in new ulong[] { 0, 1, 31, 32, ulong.MaxValue })
        {
            var token = new LeaseToken(id, fence);
            byte[] text = System.Text.Encoding.ASCII.GetBytes(token.ToString());
            Assert.True(LeaseToken.TryParse(text, out LeaseToken parsed));
            Assert.Equal(token, parsed);
            Assert.False(LeaseToken.TryParse([.. text, (byte)'0'], out LeaseToken longer) && longer == token);
        }

        foreach (
            string bad in new[]
            {
                "",
                id.ToString().ToUpperInvariant(),
                id + "0",
                "w" + id.ToString()[1..],
                "8" + id.ToString()[1..],
            }
        )
            Assert.False(JobId.TryParse(System.Text.Encoding.ASCII.GetBytes(bad), out _), bad);
        Assert.False(LeaseToken.TryParse(System.Text.Encoding.ASCII.GetBytes(id + ".01"), out _));
        Assert.False(LeaseToken.TryParse(System.Text.Encoding.ASCII.GetBytes(id + "."), out _));
    }

    private static void RunScenario(Shard shard)
    {
        var patch = new SettingsPatch { UniqueBy = (true, true), Defaults = [("delayMs", 3), ("keepMs", 50)] };
        shard.Run(CommandType.PutQueue, Bodies.PutQueue("INBOX.i", true, patch.Write));
        shard.Enqueue("INBOX.i", new PlainJob { Payload = "{\"k\":1.5}", Tags = ["I"] }, new PlainJob { Payload = "{\"k\":2}" });
        shard.Advance(10);
        List<LeaseToken> tokens = shard.Lease("INBOX.i", 2, 100);
        shard.Run(CommandType.Nack, Bodies.Nack([tokens[0]], "ı"));
        shard.Run(CommandType.Ack, Bodies.Ack([tokens[1]], "1.5"));
        shard.Advance(100_000);
    }
}
