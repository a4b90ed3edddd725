using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests;

/// <summary>Tests purges, redrives and bulk changes that affect more jobs than one entry may change.</summary>
public sealed class OperationTests : IDisposable
{
    private readonly Shard _shard = new();

    public void Dispose() => _shard.Dispose();

    [Fact]
    public void APurgeKeepsLeasedJobsAndJobsEnqueuedLater()
    {
        long pages = Fill(4_000);
        List<LeaseToken> leased = _shard.Lease("q", 2, leaseMs: 100_000);
        OperationId purge = Begin(CommandType.Purge);
        JobId later = _shard.Enqueue("q", new PlainJob { DelayMs = 1 })[0];
        Assert.StartsWith("running", _shard.Replica.Operation(purge), StringComparison.Ordinal);
        Assert.Equal(_shard.Now, _shard.Store.NextDueMs);

        int entries = RunToTheEnd();
        Assert.Equal("done 3998/3998/0", _shard.Replica.Operation(purge));
        Assert.InRange(entries, 24, 28); // each log entry either selects 333 jobs for the purge or deletes 250
        Assert.Equal("q [1,0,2,0,0,0,0] oldest  totals 4001/0/0", _shard.Replica.Queue("q"));
        Assert.Contains("State = Scheduled", _shard.Text(later), StringComparison.Ordinal);
        Assert.Equal(
            "Ok at " + _shard.Store.AppliedIndex.Next.Value + "\n  Ok\n  Ok",
            _shard.Run(CommandType.Ack, Bodies.Ack(leased))
        );
        Assert.Equal(3, _shard.Store.JobCount);
        Assert.True(
            _shard.Replica.Pages.AllocatedPages < pages / 4,
            $"{_shard.Replica.Pages.AllocatedPages} of {pages} pages are still allocated"
        );
    }

    [Fact]
    [Trait("Category", "Long")]
    public void APurgeEndsHoweverMuchIsEnqueuedMeanwhile()
    {
        Fill(1_000);
        OperationId purge = Begin(CommandType.Purge);
        PlainJob[] many = [.. Enumerable.Range(0, 6_000).Select(_ => new PlainJob())];
        for (int i = 0; i < 10; i++)
        {
            _shard.Enqueue("q", many);
            _shard.Advance(0);
        }

        Assert.Equal("done 1000/1000/0", _shard.Replica.Operation(purge));
        Assert.Equal(60_000, _shard.Store.LeasableCount("q"u8));
    }

    [Fact]
    public void AJobAwaitingAPurgeIsNotLeased()
    {
        Fill(4_000);
        _shard.Enqueue("q", new PlainJob { DelayMs = 5_000 });
        OperationId purge = Begin(CommandType.Purge);
        JobId later = _shard.Enqueue("q", new PlainJob { DelayMs = 10_000 })[0];
        var leased = new List<LeaseToken>();
        for (int request = 0; leased.Count == 0; request++)
        {
            Assert.InRange(request, 0, 4_001 / 32); // each request purges at least 32 jobs
            leased = _shard.Lease("q", 10, pullAheadMs: 60_000);
        }

        Assert.Equal(later, Assert.Single(leased).Job);
        RunToTheEnd();
        Assert.Equal("done 4001/4001/0", _shard.Replica.Operation(purge));
    }

    [Fact]
    public void ANewJobTakesTheKeyOfAJobAwaitingAPurge()
    {
        Fill(1_000);
        JobId holder = _shard.Enqueue("q", new PlainJob { Key = "k", Priority = 9 })[0];
        OperationId purge = Begin(CommandType.Purge);
        Assert.Contains("State = Ready", _shard.Text(holder), StringComparison.Ordinal);
        JobId newcomer = _shard.Enqueue("q", new PlainJob { Key = "k", OnConflict = ConflictChoice.Replace })[0];
        Assert.NotEqual(holder, newcomer);
        Assert.Equal("none", _shard.Text(holder));
        RunToTheEnd();
        Assert.Equal("done 1001/1001/0", _shard.Replica.Operation(purge));
        Assert.Contains("State = Ready", _shard.Text(newcomer), StringComparison.Ordinal);
    }

    [Fact]
    public void ARedriveMakesDeadJobsReadyUnlessTheirKeyIsTaken()
    {
        Fill(600);
        JobId first = _shard.Enqueue("q", new PlainJob { Key = "k" })[0];
        _shard.Run(CommandType.Nack, Bodies.Nack(_shard.Lease("q", 601), dead: true));
        _shard.Enqueue("q", new PlainJob { Key = "k" });
        OperationId redrive = Begin(CommandType.Redrive);
        RunToTheEnd();
        Assert.Equal("done 601/600/1 UniqueConflict=1", _shard.Replica.Operation(redrive));
        Assert.Contains("State = Dead", _shard.Text(first), StringComparison.Ordinal);
        Assert.Equal("q [0,601,0,0,1,0,0] oldest 1000000 totals 602/0/601", _shard.Replica.Queue("q"));
        Assert.Equal(601, _shard.Lease("q", 1_000).Count);
    }

    [Fact]
    public void OperationsAreKeptForAnHour()
    {
        // A queue that has its own settings is kept when it is empty.
        _shard.Run(
            CommandType.PutQueue,
            Bodies.PutQueue("q", replaceAll: true, new SettingsPatch { KeepFinished = (true, 5) }.Write)
        );
        _shard.Enqueue("q", new PlainJob { Payload = "1" });
        OperationId first = Begin(CommandType.Purge);
        Begin(CommandType.Purge);
        Assert.False(_shard.Store.HasDueWork);
        _shard.Advance(3_599_999);
        Assert.Equal("done 1/1/0", _shard.Replica.Operation(first));
        _shard.Advance(1);
        Assert.Null(_shard.Replica.Operation(first));
        Assert.Equal(long.MaxValue, _shard.Store.NextDueMs);
        Assert.NotEqual(first, Begin(CommandType.Purge));
    }

    [Fact]
    public void ABulkCancelCancelsWaitingJobsAndFlagsLeasedJobs()
    {
        Fill(2_000);
        JobId other = _shard.Enqueue("r", new PlainJob())[0];
        JobId leased = _shard.Lease("q", 2, leaseMs: 100_000)[1].Job;
        _shard.Run(CommandType.Cancel, Bodies.CancelOrRetry(leased));
        OperationId cancel = Begin(BulkAction.Cancel, new ModelFilter { Queue = "q" });
        JobId later = _shard.Enqueue("q", new PlainJob())[0];
        Assert.StartsWith("running", _shard.Replica.Operation(cancel), StringComparison.Ordinal);
        // The number of log entries needed: each one either selects 333 jobs for the bulk cancel or processes 250.
        Assert.InRange(RunToTheEnd(), 11, 14);
        Assert.Equal("done 2000/1999/1 AlreadyCancelling=1", _shard.Replica.Operation(cancel));
        Assert.Equal("q [0,1,2,0,0,1998,0] oldest 1000000 totals 2001/0/0", _shard.Replica.Queue("q"));
        Assert.Contains("State = Ready", _shard.Text(later), StringComparison.Ordinal);
        Assert.Contains("State = Ready", _shard.Text(other), StringComparison.Ordinal);
        _shard.Advance(100_000);
        Assert.Equal("q [0,1,0,0,0,2000,0] oldest 1000000 totals 2001/0/2", _shard.Replica.Queue("q"));
    }

    [Fact]
    public void ABulkRetryRestartsDeadAndCancelledJobsUnlessTheirKeyIsTaken()
    {
        JobId[] ids = [.. _shard.Enqueue("q", new PlainJob { Key = "k" }, new PlainJob(), new PlainJob(), new PlainJob())];
        List<LeaseToken> leased = _shard.Lease("q", 3);
        _shard.Run(CommandType.Nack, Bodies.Nack(leased[..2], dead: true));
        _shard.Run(CommandType.Ack, Bodies.Ack(leased[2..]));
        _shard.Run(CommandType.Cancel, Bodies.CancelOrRetry(ids[3]));
        _shard.Enqueue("q", new PlainJob { Key = "k" });
        OperationId retry = Begin(BulkAction.Retry, new ModelFilter());
        Assert.Equal("done 3/2/1 UniqueConflict=1", _shard.Replica.Operation(retry));
        Assert.Equal(
            ["Dead", "Ready", "Succeeded", "Ready"],
            ids.Select(id => _shard.Text(id).Split("State = ")[1].Split(',')[0])
        );
    }

    [Fact]
    public void ABulkChangeAffectsOnlyJobsThatMatchEveryFilter()
    {
        PlainJob matching = new()
        {
            Type = "mail",
            Tags = ["a", "b", "c"],
            Key = "k",
        };
        JobId target = _shard.Enqueue("q", matching)[0];
        _shard.Enqueue("r", matching);
        _shard.Enqueue(
            "q",
            matching with
            {
                Type = "mails",
                Key = "l",
            },
            matching with
            {
                Tags = ["a", "bc"],
                Key = "m",
            },
            matching with
            {
                Tags = null,
                Key = "n",
            }
        );
        _shard.Enqueue("q", matching with { Key = "o", DelayMs = 5 });
        _shard.Now += 1;
        _shard.Enqueue("q", matching with { Key = "p" });
        var filter = new ModelFilter
        {
            Queue = "q",
            States = [JobState.Ready, JobState.Dead],
            Type = "mail",
            Tags = ["c", "b"],
            CreatedAfter = 999_999,
            CreatedBefore = 1_000_001,
        };
        Assert.Equal("done 0/0/0", _shard.Replica.Operation(Begin(BulkAction.Cancel, filter with { Key = "l" })));
        Assert.Equal("done 0/0/0", _shard.Replica.Operation(Begin(BulkAction.Cancel, filter with { CreatedAfter = 1_000_000 })));
        Assert.Equal("done 0/0/0", _shard.Replica.Operation(Begin(BulkAction.Delete, filter)));
        Assert.Equal("done 1/1/0", _shard.Replica.Operation(Begin(BulkAction.Cancel, filter)));
        Assert.Contains("State = Cancelled", _shard.Text(target), StringComparison.Ordinal);
        Assert.Equal(
            "QueueNotFound at 10",
            _shard.Run(CommandType.Bulk, Bodies.Bulk(BulkAction.Cancel, filter with { Queue = "s" }))
        );
    }

    [Fact]
    [Trait("Category", "Long")]
    public void AScanInspectsABoundedNumberOfJobsPerEntry()
    {
        for (int i = 0; i < 4; i++)
            Fill(10_000);
        OperationId scan = Begin(BulkAction.Cancel, new ModelFilter { CreatedBefore = 1 });
        Assert.InRange(RunToTheEnd(), 9, 11); // Each entry scans 4,000 jobs.
        Assert.Equal("done 0/0/0", _shard.Replica.Operation(scan));
        Begin(BulkAction.Cancel, new ModelFilter { Type = "mail" });
        Assert.InRange(RunToTheEnd(), 39, 41);
    }

    [Fact]
    public void APurgeLeavesAJobThatWasLeasedWhenItWasAccepted()
    {
        Fill(4_000);
        List<LeaseToken> leased = _shard.Lease("q");
        OperationId purge = Begin(CommandType.Purge);
        _shard.Run(CommandType.Release, Bodies.Release(leased));
        RunToTheEnd();
        Assert.Equal("done 3999/3999/0", _shard.Replica.Operation(purge));
        Assert.Equal(leased[0].Job, Assert.Single(_shard.Lease("q", 10)).Job);
    }

    /// <summary>Enqueues ready jobs with payloads and returns the number of allocated pages.</summary>
    private long Fill(int jobs)
    {
        _shard.Enqueue(
            "q",
            [.. Enumerable.Range(0, jobs).Select(i => new PlainJob { Payload = $"\"{new string('x', 200)}{i}\"" })]
        );
        return _shard.Replica.Pages.AllocatedPages;
    }

    private OperationId Begin(CommandType type)
    {
        _shard.Run(type, Bodies.Operation("q"));
        return ResultText.OperationOf(type, Assert.Single(_shard.Replica.Results()))!.Value;
    }

    private OperationId Begin(BulkAction action, ModelFilter filter)
    {
        _shard.Run(CommandType.Bulk, Bodies.Bulk(action, filter));
        return ResultText.OperationOf(CommandType.Bulk, Assert.Single(_shard.Replica.Results()))!.Value;
    }

    /// <summary>
    /// Applies tick commands, which only trigger due work, until no work is due, as a leader does. Returns the number of ticks.
    /// </summary>
    private int RunToTheEnd()
    {
        int entries = 0;
        for (; _shard.Store.HasDueWork; entries++)
            _shard.Advance(0);
        return entries;
    }
}
