using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Bulk;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests.Paths;

/// <summary>Groups, dependencies and due times in combination with replacements, retries, moves and late tokens.</summary>
public sealed class CombinedFeatureTests : IDisposable
{
    private const long DayMs = 86_400_000;
    private static readonly string Queue = BulkShard.QueueOf(0, "q");

    private readonly TwoShards _shards = new();

    public void Dispose() => _shards.Dispose();

    [Fact]
    public void AJobDoesNotRunWithoutTheResultOfARemovedKeyHolderInAnotherShard()
    {
        string other = BulkShard.QueueOf(1, "other");
        JobId removed = _shards.Enqueue(
            other,
            new PlainJob
            {
                Key = "k",
                Until = UniqueUntil.Window,
                WindowMs = DayMs,
                KeepMs = 1,
            }
        );
        AckOnlyJob(other);
        _shards.Advance(10);
        var dependency = new Dependency
        {
            Sequence = removed.Sequence,
            Slot = removed.Slot,
            Shard = 1,
        };
        JobId job = _shards.Enqueue(Queue, new PlainJob { DependsOn = [dependency] });
        _shards.Advance(10);
        Assert.Equal(JobState.Dead, _shards.Read(job).State);
    }

    [Theory]
    [InlineData(false, 0, "create delete")]
    [InlineData(true, 0, "head create delete")]
    [InlineData(false, 1, "delete create")]
    [InlineData(true, 1, "head delete create")]
    public void AReplacedJobKeepsItsPositionInItsGroupUnlessItIsPostponed(bool isBehindHead, long delayMs, string expected)
    {
        var job = new PlainJob { Group = "g" };
        PlainJob create = job with { Key = "k", OnConflict = ConflictChoice.Replace };
        var names = new Dictionary<ulong, string>();
        if (isBehindHead)
            names.Add(_shards.Enqueue(Queue, job).Sequence, "head");
        names.Add(_shards.Enqueue(Queue, create).Sequence, "create");
        names.Add(_shards.Enqueue(Queue, job).Sequence, "delete");
        _shards.Advance(1);
        JobId replaced = _shards.Enqueue(Queue, create with { Payload = "2", DelayMs = delayMs });
        Assert.Equal("2", _shards.Read(replaced).Payload);
        _shards.Advance(1);
        Assert.Equal(expected, string.Join(' ', names.Select(_ => names[AckOnlyJob(Queue).Sequence])));
    }

    [Theory]
    [InlineData(0, false, null)]
    [InlineData(0, false, "g")]
    [InlineData(1, false, null)]
    [InlineData(0, true, null)]
    [InlineData(0, true, "g")]
    public void AJobThatRunsAfterFailureWaitsForItsRetriedDependency(int shard, bool isRedriven, string? group)
    {
        string other = shard == 0 ? Queue : BulkShard.QueueOf(shard, "other");
        JobId first = _shards.Enqueue(Queue, new PlainJob { Group = group });
        JobId last = _shards.Enqueue(other, After(first) with { Group = group, RunsAfterFailure = true });
        foreach (string queue in new[] { Queue, other })
            _shards.Run(queue, CommandType.Nack, Bodies.Nack([Assert.Single(_shards.Lease(queue))], dead: true));
        if (isRedriven)
        {
            _shards.Run(Queue, CommandType.Redrive, Bodies.Operation(Queue));
        }
        else
        {
            _shards.Run(other, CommandType.Retry, Bodies.CancelOrRetry(last));
            _shards.Run(Queue, CommandType.Retry, Bodies.CancelOrRetry(first));
        }

        Assert.Equal((JobState.Blocked, JobReason.Dependency), (_shards.Read(last).State, _shards.Read(last).Reason));
        Assert.Equal(first.Sequence, AckOnlyJob(Queue).Sequence);
        Assert.Equal(last.Sequence, AckOnlyJob(other).Sequence);
    }

    [Fact]
    public void ARetrySeesADependencyWhoseDependentsAreStillBeingNotified()
    {
        using var shard = new Shard();
        JobId first = shard.Enqueue("a", new PlainJob { IsDead = true })[0];
        PlainJob dependent = After(first) with { RunsAfterFailure = true };
        for (int i = 0; i < 4; i++)
            shard.Enqueue("b", [.. Enumerable.Repeat(dependent, JobLimits.TimersPerEntry)]);
        JobId last = shard.Enqueue("c", dependent)[0];
        shard.Run(CommandType.Cancel, Bodies.CancelOrRetry(last));
        shard.Run(CommandType.Retry, Bodies.CancelOrRetry(first));
        shard.Run(CommandType.Retry, Bodies.CancelOrRetry(last));
        Assert.Empty(shard.Lease("c"));
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(1, false)]
    [InlineData(0, true)]
    [InlineData(1, true)]
    public void AMovedJobIsRejectedAsADependency(int shard, bool isDeadLetter)
    {
        string target = BulkShard.QueueOf(shard, "target");
        var settings = new SettingsPatch { Limits = [("deadLetterQueue", target)] };
        _shards.Run(Queue, CommandType.PutQueue, Bodies.PutQueue(Queue, replaceAll: true, settings.Write));
        JobId moved = _shards.Enqueue(Queue, new PlainJob());
        if (isDeadLetter)
            _shards.Run(Queue, CommandType.Nack, Bodies.Nack(_shards.Lease(Queue), dead: true));
        else
            _shards.Run(Queue, CommandType.Bulk, Bodies.Bulk(BulkAction.Move, new ModelFilter { Queue = Queue }, to: target));

        string result = _shards.Run(Queue, CommandType.Enqueue, Bodies.Enqueue(Queue, single: false, [After(moved)]));
        Assert.StartsWith("JobNotFound", result, StringComparison.Ordinal);
        string held = _shards.Run(Queue, CommandType.HoldDependencies, Bodies.HoldDependencies(moved));
        Assert.EndsWith("\n  0", held, StringComparison.Ordinal); // the position of the missing job
    }

    [Theory]
    [InlineData(true, JobState.Ready)]
    [InlineData(false, JobState.Dead)]
    public void ADuplicateOfARemovedJobHasTheOutcomeOfThatJob(bool hasSucceeded, JobState expected)
    {
        var parent = new PlainJob
        {
            Key = "k",
            Until = UniqueUntil.Window,
            WindowMs = DayMs,
            KeepMs = 1,
            KeepDeadMs = 1,
        };
        JobId holder = _shards.Enqueue(Queue, parent);
        if (hasSucceeded)
            AckOnlyJob(Queue);
        else
            _shards.Run(Queue, CommandType.Nack, Bodies.Nack(_shards.Lease(Queue), dead: true));
        _shards.Advance(1);
        Assert.Null(_shards.Read(holder));
        var child = new PlainJob { DependsOn = [new Dependency { EarlierJob = 0 }] };
        _shards.Run(Queue, CommandType.Enqueue, Bodies.Enqueue(Queue, single: false, [parent, child]));
        Assert.Equal(expected, _shards.Read(_shards.LastCreated).State);
    }

    [Theory]
    [InlineData(CommandType.Nack)]
    [InlineData(CommandType.Release)]
    [InlineData(CommandType.Reschedule)]
    public void ALateCallDoesNotUndoAPostponement(CommandType call)
    {
        JobId id = _shards.Enqueue(Queue, new PlainJob());
        List<LeaseToken> lease = _shards.Lease(Queue, leaseMs: 1_000);
        _shards.Advance(1_000);
        _shards.Run(Queue, CommandType.Change, Bodies.Change(id, ChangedFields.Schedule, new PlainJob { DelayMs = DayMs }));
        byte[] body = call switch
        {
            CommandType.Nack => Bodies.Nack(lease),
            CommandType.Release => Bodies.Release(lease, delayMs: 1),
            _ => Bodies.Reschedule(lease, delayMs: 1),
        };
        Assert.EndsWith("\n  Ok", _shards.Run(Queue, call, body), StringComparison.Ordinal);
        Assert.Equal(_shards.Now + DayMs, _shards.Read(id).RunAt);
    }

    private static PlainJob After(JobId id) =>
        new()
        {
            DependsOn =
            [
                new Dependency
                {
                    Sequence = id.Sequence,
                    Slot = id.Slot,
                    Shard = id.Shard.Value,
                },
            ],
        };

    private JobId AckOnlyJob(string queue)
    {
        LeaseToken lease = Assert.Single(_shards.Lease(queue));
        _shards.Run(queue, CommandType.Ack, Bodies.Ack([lease]));
        return lease.Job;
    }
}
