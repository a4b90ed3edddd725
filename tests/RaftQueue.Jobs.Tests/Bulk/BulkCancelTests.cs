using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests.Bulk;

/// <summary>After a bulk cancel is accepted, no matching job that was enqueued earlier gets a new lease.</summary>
public sealed class BulkCancelTests : IDisposable
{
    private static readonly string Queue = BulkShard.QueueOf(0, "q");
    private static readonly ModelFilter Tagged = new() { Queue = Queue, Tags = ["old"] };
    private static readonly PlainJob Old = new() { Tags = ["old"] };

    private readonly Shard _shard = BulkShard.Create(jobsPerEntry: 1);

    /// <summary>
    /// Enqueues 200 jobs that a bulk cancel must process first, one per log entry. The cancel therefore does not reach the jobs
    /// under test until the test ends.
    /// </summary>
    public BulkCancelTests() => _shard.EnqueueMany(Queue, 200, Old with { DelayMs = 1_000_000 });

    public void Dispose() => _shard.Dispose();

    [Fact]
    public void OnlyOtherAndNewerJobsAreLeased()
    {
        _shard.Enqueue(Queue, Old, Old with { Group = "g" }, Old with { Group = "g" }, Old with { Limits = ["stripe"] });
        JobId other = _shard.Enqueue(Queue, new PlainJob { Group = "g" })[0];
        OperationId cancel = _shard.Begin(BulkAction.Cancel, Tagged);
        JobId newer = _shard.Enqueue(Queue, Old)[0];
        Assert.Equal([other, newer], _shard.Lease(Queue, 10).Select(lease => lease.Job).OrderBy(job => job.Sequence));
        AssertEndsWith(cancel, "done 204/204/0");
    }

    [Fact]
    public void NoJobIsPulledAhead()
    {
        OperationId cancel = _shard.Begin(BulkAction.Cancel, Tagged);
        Assert.Empty(_shard.Lease(Queue, 10, pullAheadMs: 2_000_000));
        AssertEndsWith(cancel, "done 200/200/0");
    }

    [Fact]
    public void AJobThatMatchedIsCancelledAlthoughItsStateOrTagsChange()
    {
        List<JobId> jobs = _shard.Enqueue(Queue, Old with { DelayMs = 10 }, Old with { DelayMs = 10 });
        OperationId cancel = _shard.Begin(BulkAction.Cancel, Tagged with { States = [JobState.Scheduled] });
        _shard.Run(CommandType.Change, Bodies.Change(jobs[1], ChangedFields.Tags, new PlainJob { Tags = ["new"] }));
        _shard.Advance(10);
        Assert.Empty(_shard.Lease(Queue, 10));
        AssertEndsWith(cancel, "done 202/202/0");
    }

    [Fact]
    public void AJobThatMatchesOnlyLaterIsLeftAlone()
    {
        JobId job = _shard.Enqueue(Queue, new PlainJob())[0];
        OperationId cancel = _shard.Begin(BulkAction.Cancel, Tagged);
        _shard.Run(CommandType.Change, Bodies.Change(job, ChangedFields.Tags, Old));
        AssertEndsWith(cancel, "done 200/200/0");
        Assert.Equal("Ready", _shard.StateOf(job));
    }

    [Theory]
    [InlineData(CommandType.Release)]
    [InlineData(CommandType.Nack)]
    [InlineData(CommandType.Tick)] // the lease expires
    public void ALeasedJobNeitherRunsAgainNorBecomesADeadLetter(CommandType end)
    {
        string letters = BulkShard.QueueOf(0, "letters");
        _shard.Run(
            CommandType.PutQueue,
            Bodies.PutQueue(Queue, true, new SettingsPatch { Limits = [("deadLetterQueue", letters)] }.Write)
        );
        JobId job = _shard.Enqueue(Queue, Old with { MaxAttempts = 1 })[0];
        List<LeaseToken> lease = _shard.Lease(Queue);
        OperationId cancel = _shard.Begin(BulkAction.Cancel, Tagged);
        if (end == CommandType.Tick)
            _shard.Advance(1_000);
        else
            _shard.Run(end, end == CommandType.Nack ? Bodies.Nack(lease) : Bodies.Release(lease));
        Assert.Empty(_shard.Lease(Queue));
        Assert.Empty(_shard.Lease(letters));
        Assert.Equal("Cancelled", _shard.StateOf(job));
        AssertEndsWith(cancel, "done 201/201/0");
    }

    [Fact]
    public void AJobThatExpiresDoesNotBecomeADeadLetter()
    {
        string letters = BulkShard.QueueOf(0, "letters");
        _shard.Run(
            CommandType.PutQueue,
            Bodies.PutQueue(Queue, true, new SettingsPatch { Limits = [("deadLetterQueue", letters)] }.Write)
        );
        _shard.Enqueue(Queue, Old with { ExpireAfterMs = 10 });
        OperationId cancel = _shard.Begin(BulkAction.Cancel, Tagged);
        _shard.Advance(10);
        Assert.Empty(_shard.Lease(letters));
        AssertEndsWith(cancel, "done 201/201/0");
    }

    [Fact]
    public void ALateExtendDoesNotRestoreTheLease()
    {
        JobId job = _shard.Enqueue(Queue, Old)[0];
        List<LeaseToken> lease = _shard.Lease(Queue);
        _shard.Advance(1_000);
        _shard.Begin(BulkAction.Cancel, Tagged);
        Assert.Contains("LeaseLost", _shard.Run(CommandType.Extend, Bodies.Extend(lease, 1_000)), StringComparison.Ordinal);
        Assert.Equal("Cancelled", _shard.StateOf(job));
    }

    [Fact]
    public void ANewJobIsNotADuplicateOfAJobThatIsAboutToBeCancelled()
    {
        _shard.Enqueue(Queue, Old with { Key = "k" });
        OperationId cancel = _shard.Begin(BulkAction.Cancel, Tagged);
        JobId newer = _shard.Enqueue(Queue, Old with { Key = "k" })[0];
        AssertEndsWith(cancel, "done 201/201/0");
        Assert.Equal("Ready", _shard.StateOf(newer));
    }

    [Fact]
    public void AJobDoesNotEscapeThroughAConcurrentMove()
    {
        string target = BulkShard.QueueOf(0, "target");
        _shard.Enqueue(Queue, Old);
        OperationId cancel = _shard.Begin(BulkAction.Cancel, Tagged);
        _shard.Begin(BulkAction.Move, Tagged with { States = [JobState.Ready] }, target);
        AssertEndsWith(cancel, "done 201/201/0");
        Assert.Empty(_shard.Lease(target));
    }

    [Fact]
    public void AnEarlierRedriveDoesNotBringMatchingJobsBack()
    {
        _shard.EnqueueMany("dead", 200, Old with { IsDead = true });
        JobId other = _shard.Enqueue("dead", new PlainJob { IsDead = true })[0];
        OperationId redrive = _shard.Begin(CommandType.Redrive, "dead");
        OperationId cancel = _shard.Begin(BulkAction.Cancel, Tagged with { Queue = "dead" });
        while (!_shard.IsDone(cancel))
            _shard.Advance(0);
        Assert.False(_shard.IsDone(redrive));
        _shard.FinishOperations();
        Assert.Equal(other, Assert.Single(_shard.Lease("dead", 300)).Job);
    }

    [Fact]
    public void AJobThatIsRetriedAfterTheCancelRuns()
    {
        JobId job = _shard.Enqueue(Queue, Old)[0];
        OperationId cancel = _shard.Begin(BulkAction.Cancel, Tagged);
        _shard.Run(CommandType.Retry, Bodies.CancelOrRetry(job));
        AssertEndsWith(cancel, "done 201/201/0");
        Assert.Equal(job, Assert.Single(_shard.Lease(Queue)).Job);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void RetryingADependencyDoesNotReviveAMatchingJob(bool isAlreadyCancelled, bool retriesDuringTheCancel)
    {
        (JobId parent, JobId child) = EnqueuePair(Old);
        if (isAlreadyCancelled)
            _shard.Run(CommandType.Cancel, Bodies.CancelOrRetry(parent));
        OperationId cancel = _shard.Begin(BulkAction.Cancel, Tagged);
        if (!retriesDuringTheCancel)
            _shard.FinishOperations();
        _shard.Run(CommandType.Retry, Bodies.CancelOrRetry(parent));
        _shard.Run(CommandType.Ack, Bodies.Ack([Assert.Single(_shard.Lease(Queue, 10))]));
        Assert.Empty(_shard.Lease(Queue));
        _shard.FinishOperations();
        Assert.Equal("Cancelled", _shard.StateOf(child));
        Assert.Equal(isAlreadyCancelled ? "done 201/201/0" : "done 202/202/0", _shard.Replica.Operation(cancel));
    }

    [Theory]
    [InlineData("old", JobState.Cancelled, "Cancelled")]
    [InlineData("old", JobState.Blocked, "Blocked")]
    [InlineData("new", JobState.Cancelled, "Blocked")]
    public void TheFilterDecidesWhichCancellationsAreConfirmed(string tag, JobState state, string expected)
    {
        (JobId parent, JobId child) = EnqueuePair(new PlainJob { Tags = [tag] });
        _shard.Run(CommandType.Cancel, Bodies.CancelOrRetry(parent));
        _shard.Begin(BulkAction.Cancel, Tagged with { States = [state] });
        _shard.FinishOperations();
        _shard.Run(CommandType.Retry, Bodies.CancelOrRetry(parent));
        Assert.Equal(expected, _shard.StateOf(child));
    }

    private (JobId Parent, JobId Child) EnqueuePair(PlainJob job)
    {
        JobId parent = _shard.Enqueue(Queue, job)[0];
        var dependency = new Dependency
        {
            Sequence = parent.Sequence,
            Slot = parent.Slot,
            Shard = 0,
        };
        return (parent, _shard.Enqueue(Queue, job with { DependsOn = [dependency] })[0]);
    }

    private void AssertEndsWith(OperationId cancel, string counts)
    {
        Assert.False(_shard.IsDone(cancel));
        _shard.FinishOperations();
        Assert.Equal(counts, _shard.Replica.Operation(cancel));
    }
}
