using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Commands;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Tests.Golden;

/// <summary>
/// Commands with no optional fields and with all of them, which pin what a node sends to the leader. Existing examples must not
/// be edited: add new ones for a new command or field. Messages between shards are pinned by the logs, because the store encodes
/// them.
/// </summary>
internal static class CommandExamples
{
    private static readonly (int, int) Key = (1, 2);
    private static readonly JobId Id = new(70_000, new ShardId(1), 300);
    private static readonly LeaseToken[] Tokens = [new(Id, 80_000)];
    private static readonly ModelFollowUp[] FollowUps = [new("next", new PlainJob())];

    private static readonly PlainJob FullJob = new()
    {
        Payload = "bytes",
        Bytes = true,
        ContentType = "text/plain",
        Type = "mail",
        Tags = ["red"],
        Headers = ["name", "value"],
        Source = "billing",
        Priority = 3,
        DelayMs = 4,
        Key = "key",
        Until = UniqueUntil.Window,
        WindowMs = 5,
        OnConflict = ConflictChoice.Replace,
        MaxDelayMs = 60_000,
        MaxAttempts = 6,
        Retry = new RetryPolicy(BackoffKind.Linear, 7, 8, 9),
        ExpireAfterMs = 10,
        KeepMs = 11,
        KeepDeadMs = 12,
        TimeoutMs = 13,
        Group = "group",
        Limits = ["first", "second"],
        DependsOn = [new Dependency { EarlierJob = 0 }, RecordedCluster.DependencyOn(Id)],
        RunsAfterFailure = true,
    };

    private static readonly ModelFilter FullFilter = new()
    {
        Queue = "q",
        States = [JobState.Ready, JobState.Dead],
        Type = "mail",
        Key = "key",
        Tags = ["red"],
        Worker = "worker",
        CreatedAfter = 1,
        CreatedBefore = 2,
        Retrying = true,
        Group = "group",
    };

    /// <summary>Returns one line per example: the command's type and its body in hexadecimal.</summary>
    public static List<string> Lines(byte version) =>
        [
            .. OfJobs()
                .Concat(OfOtherResources())
                .Concat(OfAccess())
                .Concat(OfLogs())
                .Concat(OfSearchFilters())
                .Concat(OfExtendedCron())
                .Concat(OfClaims())
                .Concat(OfSubscriptions())
                .Concat(OfUnorderedGroups())
                .Concat(OfQuotas())
                .Concat(OfLongJobs())
                .Concat(version >= 4 ? OfVersion4() : [])
                .Concat(version >= 5 ? OfVersion5() : [])
                .Where(example => example.Type.ExistsIn(version))
                .SelectMany(example => example.Bodies.Select(body => $"{(ushort)example.Type} {Convert.ToHexStringLower(body)}")),
        ];

    private static (CommandType Type, byte[][] Bodies)[] OfVersion5() =>
        [
            (CommandType.Enqueue, [Bodies.Enqueue("q", true, [new PlainJob()], requiresQueue: true)]),
            (CommandType.Enqueue, [Bodies.Enqueue("q", false, [new(), new() { DeduplicationKey = "d", FormerRequest = 9 }])]),
            (CommandType.Ack, [ItemBodies.Of(CommandType.Ack, [new(Tokens[0]) { UnlessCancelled = true }])]),
            (CommandType.Nack, [ItemBodies.Of(CommandType.Nack, [new(Tokens[0]) { Patch = new("[]", 2, 3) }])]),
            (CommandType.Release, [ItemBodies.Of(CommandType.Release, [new(Tokens[0]) { Patch = new("[]", null, 1) }])]),
            (CommandType.Bulk, [Bodies.Bulk(BulkAction.Cancel, new() { HoldsGroup = true })]),
            (CommandType.Bulk, [Bodies.Bulk(BulkAction.Delete, new() { HasUnreadMessages = true })]),
            (
                CommandType.Bulk,
                [
                    Bodies.Bulk(
                        BulkAction.Retry,
                        new()
                        {
                            Schedule = "s",
                            FailedAfter = 1,
                            FailedBefore = 2,
                        }
                    ),
                ]
            ),
            (CommandType.Bulk, [Bodies.Bulk(BulkAction.Cancel, new() { NotFailedSince = 3 })]),
            (CommandType.PutQueue, [Bodies.PutQueue("q", false, new SettingsPatch { Limits = [("onDead", "hold")] }.Write)]),
            (CommandType.Settings, [Bodies.Settings(new ReplicatedSettings { Shards = 2, IsDefaultKeepDeadSet = true })]),
            (CommandType.PutSchedule, [Bodies.PutSchedule("name", new() { EveryMs = 1000, EndAtMs = 2 })]),
            (
                CommandType.PutSchedule,
                [
                    Bodies.PutSchedule(
                        "name",
                        new()
                        {
                            EveryMonths = 3,
                            StartAtMs = 1,
                            EndAtMs = 2,
                        },
                        Key,
                        WriteCondition.Absent
                    ),
                ]
            ),
            (CommandType.DeleteSchedule, [Bodies.Schedule("name", Key, new(WriteCondition.TagOf(Id.Shard, Id.Sequence)))]),
            (CommandType.PauseSchedule, [Bodies.Schedule("name", condition: WriteCondition.Exists)]),
            (
                CommandType.PutLimit,
                [Bodies.PutLimit("name", null, Key, new(WriteCondition.TagOf(new Limit(1, new RateLimit(2, 3, 4), true))))]
            ),
            (
                CommandType.BackfillSchedule,
                [Bodies.Backfill("name", 1L << 47, [1]), Bodies.Backfill("name", 1L << 47, [1, 2], Key)]
            ),
        ];

    private static (CommandType Type, byte[][] Bodies)[] OfVersion4() =>
        [
            (CommandType.Lease, [Bodies.Lease(["q"], orderedBatchTypes: ["*"], orderedBatchSize: 100)]),
            (CommandType.Retry, [Bodies.Retry(Id, MessageChoice.Keep)]),
            (
                CommandType.Extend,
                [
                    ItemBodies.Of(
                        CommandType.Extend,
                        [
                            new(Tokens[0])
                            {
                                LeaseMs = 1,
                                Text = "2",
                                ProgressSequence = 3,
                            },
                        ]
                    ),
                ]
            ),
            (
                CommandType.Extend,
                [ItemBodies.Of(CommandType.Extend, [new(Tokens[0]) { LeaseMs = 1, Patch = new("[]", 2, 3, Progressed: true) }])]
            ),
            (CommandType.Change, [Bodies.Change(Id, ChangedFields.Payload, new PlainJob(), messages: MessageChoice.Delete)]),
        ];

    private static (CommandType Type, byte[][] Bodies)[] OfJobs() =>
        [
            (CommandType.Enqueue, [Bodies.Enqueue("q", true, [new PlainJob { Payload = null }])]),
            (CommandType.Enqueue, [Bodies.Enqueue("q", false, [new PlainJob { RunAtMs = 1 }, FullJob], Key)]),
            (CommandType.Enqueue, [Bodies.Enqueue("q", false, [new() { IsDead = true }, new() { IsDead = true, Error = "no" }])]),
            (CommandType.Lease, [Bodies.Lease(["q"]), Bodies.Lease(["q", "r"], 2, 3, "worker", 4, 5, Key)]),
            (CommandType.Ack, [Bodies.Ack(Tokens), Bodies.Ack(Tokens, "1", Key, FollowUps)]),
            (CommandType.Nack, [Bodies.Nack(Tokens), Bodies.Nack(Tokens, "error", 1, true, Key, FollowUps)]),
            (CommandType.Extend, [Bodies.Extend(Tokens, 1), Bodies.Extend(Tokens, 1, "2", Key)]),
            (CommandType.Release, [Bodies.Release(Tokens), Bodies.Release(Tokens, 1, Key)]),
            (CommandType.Revoke, [Bodies.Release(Tokens)]),
            (CommandType.Reschedule, [Bodies.Reschedule(Tokens), Bodies.Reschedule(Tokens, 1, null, "2", 3, Key, FollowUps)]),
            (CommandType.Reschedule, [Bodies.Reschedule(Tokens, runAtMs: 1)]),
            (CommandType.Cancel, [Bodies.CancelOrRetry(Id), Bodies.CancelOrRetry(Id, 1, Key)]),
            (CommandType.Retry, [Bodies.CancelOrRetry(Id), Bodies.RetryWithState(Id, "[1]", 1)]),
            (CommandType.Change, [Bodies.Change(Id, ChangedFields.Payload, new PlainJob())]),
            (CommandType.Change, [Bodies.Change(Id, ChangedFields.Priority | ChangedFields.Tags, FullJob, 1, Key)]),
            (CommandType.Bulk, [Bodies.Bulk(BulkAction.Cancel, new()), Bodies.Bulk(BulkAction.Move, FullFilter, Key, "to")]),
            (CommandType.Bulk, [Bodies.Bulk(BulkAction.RetryNow, new() { Retrying = true })]),
            (CommandType.StopMove, [Bodies.StopMove(1)]),
            (CommandType.HoldDependencies, [Bodies.HoldDependencies(Id)]),
            (CommandType.Delivered, [Bodies.Delivered(Id, null), Bodies.Delivered(Id, Id)]),
        ];

    private static (CommandType Type, byte[][] Bodies)[] OfUnorderedGroups() =>
        [(CommandType.Enqueue, [Bodies.Enqueue("q", true, [new PlainJob { UnorderedGroup = "group" }])])];

    private static (CommandType Type, byte[][] Bodies)[] OfLogs() =>
        [
            (CommandType.Ack, [Bodies.Ack(Tokens, logs: [new("plain"), new("full", 1, "error")])]),
            (CommandType.Nack, [Bodies.Nack(Tokens, logs: [new("line")])]),
            (CommandType.Extend, [Bodies.Extend(Tokens, 1, logs: [new("line")])]),
            (CommandType.Reschedule, [Bodies.Reschedule(Tokens, logs: [new("line")])]),
            (CommandType.Release, [Bodies.Release(Tokens, reason: "reason"), Bodies.Release(Tokens, started: true)]),
            (CommandType.Nack, [Bodies.Nack(Tokens, allowsAck: true)]),
            (CommandType.Cancel, [Bodies.ForceCancel(Id)]),
        ];

    private static (CommandType Type, byte[][] Bodies)[] OfAccess() =>
        [
            (CommandType.Purge, [new PlainCaller(1).AddTo(Bodies.Operation("q"))]),
            (CommandType.Purge, [new PlainCaller(1, "q*,r", Owner: 2).AddTo(Bodies.Operation("q", Key))]),
            (CommandType.Purge, [new PlainCaller(1, KeepsHeaders: true).AddTo(Bodies.Operation("q"))]),
            (CommandType.CreateToken, [AccessBodies.Create(AccessBodies.Token("name"))]),
            (CommandType.CreateToken, [AccessBodies.Create(AccessBodies.Token("name", 1) with { ReadsPayloads = true })]),
            (CommandType.DeleteToken, [.. Enum.GetValues<SecretChoice>().Select(choice => AccessBodies.Delete("name", choice))]),
            (CommandType.ValidTokens, [AccessBodies.Valid(1), AccessBodies.Valid(3, 1, 2)]),
            (CommandType.TokenUsed, [AccessBodies.Used(1)]),
            (CommandType.Audit, [AccessBodies.Audit(AccessBodies.Entry("name", Roles.Admin, "detail"))]),
            (CommandType.Audit, [AccessBodies.Audit(AccessBodies.Entry("", Roles.None) with { Kind = "HTTP", Count = 2 })]),
        ];

    private static (CommandType Type, byte[][] Bodies)[] OfSearchFilters() =>
        [
            (
                CommandType.Bulk,
                [
                    Bodies.Bulk(
                        BulkAction.Delete,
                        FullFilter with
                        {
                            PayloadContains = "a",
                            ErrorContains = "b",
                            Ids = [Id],
                            Parent = Id,
                        }
                    ),
                ]
            ),
        ];

    private static (CommandType Type, byte[][] Bodies)[] OfExtendedCron() =>
        [(CommandType.PutSchedule, [Bodies.PutSchedule("name", new() { Cron = "0 0 1-7 * 1", DayMatch = DayMatch.Both })])];

    private static (CommandType Type, byte[][] Bodies)[] OfSubscriptions() =>
        [(CommandType.HoldDependencies, [Bodies.EndHolds(Id)])];

    private static (CommandType Type, byte[][] Bodies)[] OfClaims() =>
        [
            (CommandType.ClaimName, [NameBodies.Claim(NameClaim.Of(NameClaim.BucketOf("name"u8), 2))]),
            (CommandType.DeleteSchedule, [CommandEnvelope.WithClaim(Bodies.Schedule("name"), NameClaim.Of(1, 2))]),
        ];

    private static (CommandType Type, byte[][] Bodies)[] OfQuotas() =>
        [
            (CommandType.PutQuota, [QuotaBodies.Put("q"), QuotaBodies.Put("q*", maxQueues: 1, maxBytes: 2)]),
            (CommandType.RemoveHistory, [QuotaBodies.RemoveHistory(Id)]),
            (CommandType.ReserveTurn, [new ReserveTurnCommand([.. "api"u8], [.. "q"u8], 5_000).Encode()]),
            (CommandType.SyncQuotas, [QuotaBodies.Sync(1, (new Quota("q*", 2, null), new QuotaUsage(3, 4)))]),
            (
                CommandType.Pause,
                [
                    QuotaBodies.WithUsage(
                        Bodies.Operation("q"),
                        new() { ByPattern = { ["q*"] = new(1, 2) }, MissingQueues = { "r" } }
                    ),
                    QuotaBodies.WithUsage(
                        Bodies.Operation("q"),
                        new() { ByShard = { [1] = new(2, true, true) }, AreParentsLeased = true }
                    ),
                ]
            ),
        ];

    private static (CommandType Type, byte[][] Bodies)[] OfLongJobs()
    {
        var resuming = new ModelItem(Tokens[0]) { LeaseMs = 1, Resume = new("{}") };
        ModelItem waiting = resuming with
        {
            Resume = new("null", Sequence: 2),
            FollowUps = [.. FollowUps, new("next", new PlainJob { DependsOn = [new Dependency { EarlierJob = 0 }] })],
            DependsOn = FullJob.DependsOn,
            RunsAfterFailure = true,
        };
        return
        [
            (CommandType.Enqueue, [Bodies.Enqueue("q", true, [new PlainJob { IsExternal = true }])]),
            (CommandType.Extend, [ItemBodies.Of(CommandType.Extend, [resuming])]),
            (CommandType.Nack, [ItemBodies.Of(CommandType.Nack, [resuming])]),
            (CommandType.Release, [ItemBodies.Of(CommandType.Release, [resuming, waiting])]),
            (CommandType.Change, [Bodies.Change(Id, ChangedFields.ResumeState, new PlainJob())]),
            (CommandType.Complete, [ItemBodies.Complete(Id), ItemBodies.Complete(Id, "1", idempotency: Key)]),
            (CommandType.Complete, [ItemBodies.Complete(Id, error: "error", completedBy: "token")]),
            (
                CommandType.SendMessage,
                [MessageAndTreeBodies.Send(Id), MessageAndTreeBodies.Send(Id, "1", "key", "queue", "unique")]
            ),
            (CommandType.Release, [MessageAndTreeBodies.AwaitMessage(Tokens[0], 1)]),
            (CommandType.Reschedule, [MessageAndTreeBodies.RescheduleAfter(Tokens[0], 1)]),
            (CommandType.CancelTree, [MessageAndTreeBodies.CancelTree(Id)]),
        ];
    }

    private static (CommandType Type, byte[][] Bodies)[] OfOtherResources() =>
        [
            (CommandType.Settings, [Bodies.Settings(new ReplicatedSettings { Shards = 2 })]),
            (CommandType.Tick, [Bodies.Tick(100), Bodies.Tick(7)]),
            (CommandType.Checkpoint, [Bodies.Empty()]),
            (CommandType.PauseDelivery, [Command.Encode((in MessagePackWriter to) => new PauseDeliveryCommand(1, 2).Write(to))]),
            (CommandType.PutQueue, [Bodies.PutQueue("q", true, new SettingsPatch { KeepFinished = (true, 1) }.Write)]),
            (CommandType.DeleteQueue, [Bodies.DeleteQueue("q", false), Bodies.DeleteQueue("q", true, Key)]),
            (CommandType.Purge, [Bodies.Operation("q"), Bodies.Operation("q", Key)]),
            (CommandType.Redrive, [Bodies.Operation("q")]),
            (CommandType.Pause, [Bodies.Operation("q")]),
            (CommandType.Resume, [Bodies.Operation("q")]),
            (CommandType.PutLimit, [Bodies.PutLimit("name", null), Bodies.PutLimit("name", new Limit(null, null))]),
            (CommandType.PutLimit, [Bodies.PutLimit("name", new Limit(1, new RateLimit(2, 3, 4), true), Key)]),
            (CommandType.PutSchedule, [Bodies.PutSchedule("name", new() { EveryMs = 1000, SkipsOverlap = true })]),
            (
                CommandType.PutSchedule,
                [
                    Bodies.PutSchedule(
                        "name",
                        new()
                        {
                            Cron = "0 5 * * *",
                            TimeZone = "UTC",
                            Missed = MissedChoice.All,
                        }
                    ),
                ]
            ),
            (CommandType.DeleteSchedule, [Bodies.Schedule("name"), Bodies.Schedule("name", Key)]),
            (CommandType.PauseSchedule, [Bodies.Schedule("name")]),
            (CommandType.ResumeSchedule, [Bodies.Schedule("name")]),
            (CommandType.RunSchedule, [Bodies.Schedule("name")]),
            (CommandType.ScheduleTimes, [Bodies.ScheduleTimes("name", 1, 2, 3, 4)]),
        ];
}
