using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Commands;
using RaftQueue.Jobs.State;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using static RaftQueue.Jobs.Tests.Formats.FormatScenario;
using static RaftQueue.Jobs.Tests.Formats.UnknownFields;

namespace RaftQueue.Jobs.Tests.Formats;

/// <summary>A command for a <see cref="FormatScenario"/> that uses all of its nested records.</summary>
/// <param name="Body">The encoded command.</param>
/// <param name="Lists">The paths of the lists in the command (see <see cref="Variants"/>).</param>
internal sealed record CommandSample(byte[] Body, params string[] Lists)
{
    private static readonly ModelFilter FilterOfVersion5 = new()
    {
        HoldsGroup = true,
        HasUnreadMessages = true,
        Schedule = "s",
        FailedAfter = 1,
        FailedBefore = 2,
        NotFailedSince = 3,
    };

    private static readonly PlainSchedule Bounded = new()
    {
        EveryMonths = 1,
        StartAtMs = 1,
        EndAtMs = JobLimits.MaxTimeMs,
    };

    private static readonly (int, int) s_key = (1, 1);
    private static readonly string[] s_rows = ["/3/0"];
    private static readonly ModelFollowUp[] s_followUps = [new(Other, Rich), new(Other, new PlainJob { Priority = 3 })];

    /// <summary>The paths of the lists in the result.</summary>
    public string[] ResultLists { get; private init; } = [];

    public ResultCode Code { get; private init; } = ResultCode.Ok;

    public bool IsSingle { get; private init; }

    /// <summary>Returns the samples of a command type, or none if the type is missing from this table.</summary>
    public static CommandSample[] Of(CommandType type, FormatScenario state) =>
        [
            .. OnJobs(type, state),
            .. OnLongJobs(type, state),
            .. WithFieldsOfVersion5(type, state),
            .. OnResources(type, state),
            .. OnAccess(type, state),
            .. BetweenShards(type, state),
        ];

    private static CommandSample[] OnJobs(CommandType type, FormatScenario state)
    {
        List<LeaseToken> tokens = state.Tokens;
        PlainJob dependent = new() { DependsOn = [new Dependency { EarlierJob = 0 }, On(state.Parent)], RunsAfterFailure = true };
        PlainJob conflict = new() { Key = "taken", OnConflict = ConflictChoice.Reject };
        PlainJob dead = Rich with { Key = null, IsDead = true, Error = "failed" };
        return type switch
        {
            CommandType.Enqueue =>
            [
                new(Bodies.Enqueue(Work, single: true, [Rich], s_key), "/3") { IsSingle = true },
                Rows(Bodies.Enqueue(Work, single: false, [Rich, dependent, dead, new()]), "/3"),
                Rows(Bodies.Enqueue(Work, single: false, [conflict, conflict]), "/3") with
                {
                    Code = ResultCode.UniqueConflict,
                },
            ],
            CommandType.Lease => [Rows(Bodies.Lease([Work, Other], maxJobs: 2, worker: "w", idempotency: s_key))],
            CommandType.Ack =>
            [
                Rows(Bodies.Ack(tokens, "1", s_key, s_followUps), "/1", "/1/*/4"),
                Rows(Bodies.Ack(tokens, followUps: [new(Work, conflict)]), "/1", "/1/*/4"),
            ],
            CommandType.Nack => [Rows(Bodies.Nack(tokens, "e", 5, followUps: s_followUps), "/1", "/1/*/6")],
            CommandType.Extend => [Rows(Bodies.Extend(tokens, 5_000, "1", logs: [new("line")]), "/1", "/1/*/5")],
            CommandType.Release or CommandType.Revoke => [Rows(Bodies.Release(tokens), "/1")],
            CommandType.Reschedule => [Rows(Bodies.Reschedule(tokens, 5, payload: "2", followUps: s_followUps), "/1", "/1/*/9")],
            CommandType.Cancel => [new(Bodies.CancelOrRetry(state.Child, idempotency: s_key))],
            CommandType.Retry => [new(Bodies.CancelOrRetry(state.Dead))],
            CommandType.Change => [new(Bodies.Change(state.Parent, ChangedFields.All, new PlainJob { Tags = ["x"] }))],
            _ => [],
        };
    }

    private static CommandSample[] OnLongJobs(CommandType type, FormatScenario state)
    {
        var resuming = new ModelItem(state.Tokens[0]) { LeaseMs = 5_000, Resume = new("[1]", Sequence: 2) };
        Dependency[] dependsOn = [new Dependency { EarlierJob = 0 }, On(state.External)];
        ModelItem waiting = resuming with
        {
            FollowUps = [new(Other, Rich), new(Other, new PlainJob { DependsOn = dependsOn })],
            DependsOn = dependsOn,
            RunsAfterFailure = true,
        };
        return type switch
        {
            CommandType.Extend or CommandType.Nack => [Rows(ItemBodies.Of(type, [resuming]), "/1")],
            CommandType.Release =>
            [
                Rows(ItemBodies.Of(type, [waiting]), "/1", "/1/*/7", "/1/*/8/1"),
                Rows(MessageAndTreeBodies.AwaitMessage(state.Tokens[0], 0), "/1"),
            ],
            CommandType.Reschedule => [Rows(MessageAndTreeBodies.RescheduleAfter(state.Tokens[0], 1), "/1", "/1/*/11")],
            CommandType.SendMessage => [new(MessageAndTreeBodies.Send(default, "1", "k", Work, "taken"))],
            CommandType.CancelTree => [new(MessageAndTreeBodies.CancelTree(state.Parent))],
            CommandType.CancelEvents => [new(MessageAndTreeBodies.CancelEvents(state.Parent))],
            CommandType.Complete =>
            [
                new(ItemBodies.Complete(state.External, "1", idempotency: s_key)),
                new(ItemBodies.Complete(state.External, error: "e", completedBy: "t")),
            ],
            _ => [],
        };
    }

    private static CommandSample[] WithFieldsOfVersion5(CommandType type, FormatScenario state) =>
        type switch
        {
            CommandType.Enqueue =>
            [
                Rows(Bodies.Enqueue(Work, single: false, [new()], requiresQueue: true), "/3"),
                Rows(Bodies.Enqueue(Work, single: false, [new() { DeduplicationKey = "d", FormerRequest = 9 }]), "/3", "/5"),
            ],
            CommandType.Ack => [Rows(ItemBodies.Of(type, [new(state.Tokens[0]) { UnlessCancelled = true }]), "/1")],
            CommandType.Bulk => [new(Bodies.Bulk(BulkAction.Delete, FilterOfVersion5))],
            CommandType.Settings => [new(Bodies.Settings(Settings with { IsDefaultKeepDeadSet = true }))],
            CommandType.Pause => [new(Bodies.Operation(Stuck)) { ResultLists = ["/3/1/9"] }],
            CommandType.PutSchedule =>
            [
                new(Bodies.PutSchedule("t", Bounded, s_key, WriteCondition.Absent)) { ResultLists = ["/3/1/5"] },
            ],
            CommandType.DeleteSchedule => [new(Bodies.Schedule("s", condition: WriteCondition.Exists))],
            CommandType.BackfillSchedule =>
            [
                new(Bodies.Backfill("s", state.Shard.Replica.Schedule("s").Tag!.Value, [1, 2], s_key), "/3")
                {
                    ResultLists = ["/3/1"],
                },
            ],
            CommandType.MovedSchedule => [new(NameBodies.MovedSchedule("t", Bounded, [5], [1L << 47, 6, 7]), "/1/5")],
            CommandType.DeadLetter =>
            [
                new(Bodies.DeadLetter(Other, Rich with { Schedule = "s", ScheduledForMs = 5 }, s_key), "/1/4"),
            ],
            _ => [],
        };

    private static CommandSample[] OnResources(CommandType type, FormatScenario state)
    {
        var filter = new ModelFilter
        {
            Queue = Work,
            Tags = ["a"],
            Group = "g",
            PayloadContains = "p",
            ErrorContains = "e",
            Parent = new JobId(1, default, 1),
            Ids = [state.Dead],
        };
        var patch = new SettingsPatch { KeepFinished = (true, 5) };
        return type switch
        {
            CommandType.Settings => [new(Bodies.Settings(Settings with { MaxQueues = 77 }))],
            CommandType.Tick => [new(Bodies.Tick(400, commitMs: 2_000))],
            CommandType.Checkpoint => [new(Bodies.Empty())],
            CommandType.PutQueue => [new(Bodies.PutQueue(Held, false, patch.Write)) { ResultLists = ["/3/1/9"] }],
            CommandType.Pause or CommandType.Resume => [new(Bodies.Operation(Held)) { ResultLists = ["/3/1/9"] }],
            CommandType.DeleteQueue => [new(Bodies.DeleteQueue(Work, force: true))],
            CommandType.Purge or CommandType.Redrive => [new(Bodies.Operation(Work, s_key))],
            CommandType.Bulk =>
            [
                new(Bodies.Bulk(BulkAction.Cancel, filter)),
                new(Bodies.Bulk(BulkAction.Move, filter, to: Other)),
            ],
            CommandType.StopMove => [new(Bodies.StopMove(state.Move.Number))],
            CommandType.PutLimit =>
            [
                new(Bodies.PutLimit("open", new Limit(3, new RateLimit(10, 1000, 2)))),
                new(Bodies.PutLimit("closed", null)),
            ],
            CommandType.PutSchedule =>
            [
                new(Bodies.PutSchedule("t", new PlainSchedule { EveryMs = 2000, Job = Rich })) { ResultLists = ["/3/1/5"] },
            ],
            CommandType.PauseSchedule or CommandType.ResumeSchedule => [new(Bodies.Schedule("s")) { ResultLists = ["/3/5"] }],
            CommandType.DeleteSchedule or CommandType.RunSchedule => [new(Bodies.Schedule("s", s_key))],
            CommandType.ScheduleTimes => [new(NextTimes(state), "/0", "/0/*/3")],
            _ => [],
        };
    }

    private static CommandSample[] OnAccess(CommandType type, FormatScenario state) =>
        type switch
        {
            CommandType.Enqueue =>
            [
                new(state.Caller.AddTo(Bodies.Enqueue(Work, single: true, [new()])), "/3") { IsSingle = true },
            ],
            CommandType.PutQuota => [new(QuotaBodies.Put("q*", maxQueues: 1, maxBytes: 2))],
            CommandType.ReserveTurn => [new(new ReserveTurnCommand([.. "api"u8], [.. "q"u8], 5_000).Encode())],
            CommandType.RemoveHistory => [new(QuotaBodies.RemoveHistory(state.Jobs[0]), "/0")],
            CommandType.SyncQuotas => [new(QuotaBodies.Sync(1, (new Quota("q*", 1, 2), new QuotaUsage(3, 4))), "/2")],
            CommandType.CreateToken => [new(AccessBodies.Create(AccessBodies.Token("caller", expiresAtMs: 5)))],
            CommandType.DeleteToken => [new(AccessBodies.Delete("caller"))],
            CommandType.ValidTokens => [new(AccessBodies.Valid(9, 1, 4), "/2")],
            CommandType.TokenUsed => [new(AccessBodies.Used(state.Caller.TokenId))],
            CommandType.Audit => [new(AccessBodies.Audit(AccessBodies.Entry("caller")))],
            _ => [],
        };

    private static CommandSample[] BetweenShards(CommandType type, FormatScenario state)
    {
        Assert.True(AwaitCommand.TryRead(state.Awaiting.Body, out AwaitCommand awaiting));
        Assert.True(awaiting.TryNext(out Dependency remote));
        Dependency[] awaited = [On(state.Parent) with { Number = 8 }, On(state.Dead) with { Number = 9 }];
        byte[] job = Command.Encode(Rich.Write);
        byte[] origin = Pack(5, 1, 5, "there");
        byte[] yes = Command.Encode((in MessagePackWriter writer) => writer.WriteBool(true));
        return type switch
        {
            CommandType.DeadLetter => [new(Bodies.DeadLetter(Other, Rich, s_key), "/1/4")],
            CommandType.MovedJob => [new(Message(Pack(Other, origin, job, yes)))],
            CommandType.FollowUps => [new(Message(Pack(ModelFollowUp.Encode(s_followUps), 7)), "/1/0")],
            CommandType.NameQueue => [new(Message(Pack("named", "source", yes)))],
            CommandType.LimitPermits => [new(Message(Pack("open", 1, null, 2, 0, 0, 0)))],
            CommandType.Await => [new(Bodies.Await(new ShardId(1), awaited, s_key, AwaitMode.Lasting), "/1/1")],
            CommandType.DependencyChanged =>
            [
                new(
                    Bodies.DependencyChanged(
                        remote.Number,
                        1,
                        DependencyStatus.Failed,
                        false,
                        null,
                        otherNumbers: [9],
                        failure: (JobReason.Nacked, "e")
                    ),
                    "/1/5"
                ),
            ],
            CommandType.HoldDependencies =>
            [
                Rows(Bodies.HoldDependencies(state.Parent, state.Dead with { Sequence = 999 }), "/1/1"),
                Rows(Bodies.EndHolds(state.Parent, state.Dead with { Sequence = 999 }), "/1/1"),
            ],
            CommandType.Delivered => [new(Bodies.Delivered(state.Awaiting.From, new JobId(1, new ShardId(1), 1)))],
            CommandType.ClaimName => [new(NameBodies.Claim(NameClaim.Of(bucket: 1, ballot: 2)))],
            CommandType.MovedSchedule =>
            [
                new(NameBodies.MovedSchedule("t", new() { EveryMs = 2000, Job = Rich }, JobLimits.MaxTimeMs), "/1/5"),
            ],
            CommandType.LimitChanged => [new(NameBodies.LimitChanged("open", new Limit(3, new RateLimit(10, 1000, 2))))],
            CommandType.PauseDelivery => [new(DeliveryPauseTests.Pause(holder: 1, durationMs: 100))],
            _ => [],
        };
    }

    private static CommandSample Rows(byte[] body, params string[] lists) => new(body, lists) { ResultLists = s_rows };

    private static byte[] NextTimes(FormatScenario state)
    {
        ScheduleTiming timing = Assert.Single(state.Shard.Store.AwaitingTimes());
        return Bodies.ScheduleTimes("s", timing.Number, timing.AfterMs, timing.AfterMs + 1000, timing.AfterMs + 2000);
    }

    private static byte[] Message(byte[] content) =>
        Command.Encode(
            (in MessagePackWriter writer) =>
            {
                CommandEnvelope envelope = Receipts.KeyOf(7, new ShardId(1));
                envelope.PreviousMessage = 3;
                envelope.WriteStart(writer, 2);
                writer.WriteRaw(content);
            }
        );
}
