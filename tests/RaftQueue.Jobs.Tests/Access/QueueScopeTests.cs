using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Bulk;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Primitives;
using static RaftQueue.Jobs.Tests.Formats.FormatScenario;

namespace RaftQueue.Jobs.Tests.Access;

/// <summary>A command cannot reach a queue outside its caller's patterns through an id, a lease token or a schedule.</summary>
public sealed class QueueScopeTests : IDisposable
{
    private static readonly string Own = BulkShard.QueueOf(0, "own");
    private static readonly string Foreign = BulkShard.QueueOf(0, "foreign");

    private readonly Shard _shard = BulkShard.Create(jobsPerEntry: 1);
    private readonly PlainCaller _caller;

    public QueueScopeTests() => _caller = new PlainCaller(_shard.CreateToken("team"), "own*,foreign");

    public static TheoryData<CommandType> Verbs =>
        [CommandType.Ack, CommandType.Nack, CommandType.Extend, CommandType.Release, CommandType.Reschedule];

    public void Dispose() => _shard.Dispose();

    [Theory]
    [InlineData("*", "anything", true)]
    [InlineData("mail", "mail", true)]
    [InlineData("mail", "mail2", false)]
    [InlineData("mail", "Mail", false)]
    [InlineData("mail*", "mail", true)]
    [InlineData("mail*", "email", false)]
    [InlineData("a,mail-*", "mail-eu", true)]
    [InlineData("a,mail-*", "mail", false)]
    public void APatternIsANameOrAPrefix(string patterns, string queue, bool isAllowed)
    {
        JobId job = _shard.Enqueue(queue, new PlainJob())[0];
        Assert.Equal(
            isAllowed ? ResultCode.Ok : ResultCode.Forbidden,
            _shard.RunAs(_caller with { Queues = patterns }, CommandType.Cancel, Bodies.CancelOrRetry(job))
        );
    }

    [Theory]
    [MemberData(nameof(Verbs))]
    public void OneForeignLeaseRejectsTheWholeBatch(CommandType verb)
    {
        (LeaseToken first, LeaseToken foreign, LeaseToken last) = (Lease(Own), Lease(Foreign), Lease(Own));
        AssertForbidden(verb, Verb(verb, first, foreign, last), first.Job, foreign.Job, last.Job);
        AssertAllowed(verb, Verb(verb, first, last), first.Job, last.Job);
    }

    [Theory]
    [MemberData(nameof(Verbs))]
    public void TheTokenOfAnExpiredForeignLeaseIsRejected(CommandType verb)
    {
        (LeaseToken own, LeaseToken foreign) = (Lease(Own), Lease(Foreign));
        _shard.Advance(1_000);
        Assert.Equal("Scheduled", _shard.StateOf(foreign.Job));
        AssertForbidden(verb, Verb(verb, foreign), foreign.Job);
        AssertAllowed(verb, Verb(verb, own), own.Job);
    }

    [Theory]
    [InlineData(CommandType.Cancel)]
    [InlineData(CommandType.Retry)]
    [InlineData(CommandType.Change)]
    public void AForeignJobCannotBeChanged(CommandType type)
    {
        var job = new PlainJob { IsDead = type == CommandType.Retry };
        (JobId own, JobId foreign) = (_shard.Enqueue(Own, job)[0], _shard.Enqueue(Foreign, job)[0]);
        byte[] Body(JobId id, long? ifVersion = null) =>
            type == CommandType.Change
                ? Bodies.Change(id, ChangedFields.Priority, new PlainJob { Priority = 3 }, ifVersion)
                : Bodies.CancelOrRetry(id, ifVersion);
        AssertForbidden(type, Body(foreign), foreign);
        AssertForbidden(type, Body(foreign, ifVersion: 99), foreign);
        AssertAllowed(type, Body(own), own);
    }

    [Fact]
    public void AJobCannotDependOnAForeignJob()
    {
        (JobId own, JobId foreign) = (_shard.Enqueue(Own, new PlainJob())[0], _shard.Enqueue(Foreign, new PlainJob())[0]);
        byte[] Body(params Dependency[] dependsOn) => Bodies.Enqueue(Own, false, [new(), new() { DependsOn = dependsOn }]);
        AssertForbidden(CommandType.Enqueue, Body(On(own), On(foreign)), own, foreign);
        AssertForbidden(CommandType.Enqueue, Body(On(foreign) with { Shard = -1 }), foreign);
        AssertForbidden(CommandType.Enqueue, Body(On(own with { Sequence = 999 }), On(foreign)), foreign);
        // The same sequence and slot in another shard identify a different job.
        AssertAllowed(CommandType.Enqueue, Body(On(own), On(foreign with { Shard = new ShardId(1) })), own);
    }

    [Fact]
    public void AForeignJobCannotBeHeldForADependentInAnotherShard()
    {
        (JobId own, JobId foreign) = (_shard.Enqueue(Own, new PlainJob())[0], _shard.Enqueue(Foreign, new PlainJob())[0]);
        AssertForbidden(CommandType.HoldDependencies, Bodies.HoldDependencies(own, foreign));
        Assert.Equal(long.MaxValue, _shard.Store.NextDueMs);
        AssertAllowed(CommandType.HoldDependencies, Bodies.HoldDependencies(own));
    }

    [Theory]
    [InlineData(CommandType.PutSchedule)]
    [InlineData(CommandType.DeleteSchedule)]
    [InlineData(CommandType.PauseSchedule)]
    [InlineData(CommandType.ResumeSchedule)]
    [InlineData(CommandType.RunSchedule)]
    public void TheScheduleOfAForeignQueueCannotBeUsedOrTakenOver(CommandType type)
    {
        foreach ((string name, string queue) in new[] { ("ours", Own), ("theirs", Foreign) })
            _shard.Run(CommandType.PutSchedule, Bodies.PutSchedule(name, new() { EveryMs = 1_000, Queue = queue }));
        byte[] Body(string name) =>
            type == CommandType.PutSchedule
                ? Bodies.PutSchedule(name, new() { EveryMs = 2_000, Queue = Own })
                : Bodies.Schedule(name);
        AssertForbidden(type, Body("theirs"));
        AssertAllowed(type, Body("ours"));
    }

    [Theory]
    [InlineData("own", ResultCode.Ok)]
    [InlineData("foreign", ResultCode.Forbidden)]
    [InlineData(null, ResultCode.Forbidden)]
    public void OnlyAMoveFromAnAllowedQueueCanBeStopped(string? prefix, ResultCode expected)
    {
        string? from = prefix is null ? null : BulkShard.QueueOf(0, prefix);
        _shard.EnqueueMany(from ?? Own, 10);
        OperationId move = _shard.Begin(BulkAction.Move, new ModelFilter { Queue = from }, BulkShard.QueueOf(0, "own-target"));
        Assert.Equal(expected, _shard.RunAs(_caller, CommandType.StopMove, Bodies.StopMove(move.Number)));
        _shard.FinishOperations();
        Assert.Equal(expected == ResultCode.Forbidden, _shard.Replica.Operation(move) == "done 10/10/0");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void AMoveBackSkipsTheDeadLettersOfForeignQueues(bool reopens)
    {
        string letters = BulkShard.QueueOf(0, "own-letters");
        foreach (string queue in new[] { Own, Foreign })
        {
            _shard.Run(
                CommandType.PutQueue,
                Bodies.PutQueue(queue, false, new SettingsPatch { Limits = [("deadLetterQueue", letters)] }.Write)
            );
            _shard.EnqueueMany(queue, 3);
            _shard.Run(CommandType.Nack, Bodies.Nack(_shard.Lease(queue, maxJobs: 3), dead: true));
        }

        AssertAllowed(CommandType.Bulk, Bodies.Bulk(BulkAction.MoveBack, new ModelFilter { Queue = letters }));
        OperationId move = ResultText.OperationOf(CommandType.Bulk, _shard.Replica.Results()[0])!.Value;
        Assert.False(_shard.IsDone(move));
        if (reopens)
            _shard.Replica.Reopen();
        _shard.FinishOperations();
        Assert.Equal("done 6/3/3 Forbidden=3", _shard.Replica.Operation(move));
        Assert.Equal([3, 0, 3], new[] { Own, Foreign, letters }.Select(queue => _shard.Lease(queue, maxJobs: 9).Count));
    }

    [Fact]
    public void ARestrictionEndsWithItsCommand()
    {
        JobId foreign = _shard.Enqueue(Foreign, new PlainJob())[0];
        AssertForbidden(CommandType.Cancel, Bodies.CancelOrRetry(foreign), foreign);
        Assert.Equal(ResultCode.Ok, _shard.RunAs(null, CommandType.Cancel, Bodies.CancelOrRetry(foreign)));
    }

    private static byte[] Verb(CommandType verb, params LeaseToken[] tokens) =>
        verb switch
        {
            CommandType.Ack => Bodies.Ack(tokens),
            CommandType.Nack => Bodies.Nack(tokens, "failed"),
            CommandType.Extend => Bodies.Extend(tokens, 5_000),
            CommandType.Release => Bodies.Release(tokens),
            _ => Bodies.Reschedule(tokens, 5_000),
        };

    private LeaseToken Lease(string queue)
    {
        _shard.Enqueue(queue, new PlainJob());
        return Assert.Single(_shard.Lease(queue));
    }

    /// <summary>Asserts that a command is rejected, and changes neither the given jobs nor a queue or schedule.</summary>
    private void AssertForbidden(CommandType type, byte[] body, params JobId[] jobs)
    {
        List<string?> State() =>
            [
                .. jobs.Select(_shard.Text),
                _shard.Replica.Queue(Own),
                _shard.Replica.Queue(Foreign),
                .. _shard.Replica.Schedules(),
            ];
        List<string?> before = State();
        Assert.Equal(ResultCode.Forbidden, _shard.RunAs(_caller, type, body));
        Assert.Equal(before, State());
    }

    /// <summary>Asserts that a command succeeds and changes each of the given jobs.</summary>
    private void AssertAllowed(CommandType type, byte[] body, params JobId[] jobs)
    {
        string[] before = [.. jobs.Select(_shard.Text)];
        Assert.Equal(ResultCode.Ok, _shard.RunAs(_caller, type, body));
        Assert.Empty(before.Intersect(jobs.Select(_shard.Text)));
    }
}
