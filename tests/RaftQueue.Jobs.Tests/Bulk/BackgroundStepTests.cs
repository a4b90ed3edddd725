using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests.Bulk;

/// <summary>Bulk operations and timer backlogs advance in ticks of a given size, not in the entries that hold requests.</summary>
public sealed class BackgroundStepTests : IDisposable
{
    private const int Jobs = 3_000;

    private readonly Shard _shard = BulkShard.Create(jobsPerEntry: 200);

    public void Dispose() => _shard.Dispose();

    [Theory]
    [InlineData("purge")]
    [InlineData("redrive")]
    [InlineData("move")]
    [InlineData("delete queue")]
    [Trait("Category", "Long")]
    public void ARequestDoesNoWorkForAnOperation(string operation)
    {
        _shard.EnqueueMany("q", Jobs, new PlainJob { IsDead = true, KeepDeadMs = 60_000 });
        _shard.Enqueue("other", new PlainJob());
        long alone = RecordAccessesOfAnEnqueue();
        (CommandType type, byte[] body) = operation switch
        {
            "purge" => (CommandType.Purge, Bodies.Operation("q")),
            "redrive" => (CommandType.Redrive, Bodies.Operation("q")),
            "move" => (CommandType.Bulk, Bodies.Bulk(BulkAction.Move, new ModelFilter { Queue = "q" }, to: "target")),
            _ => (CommandType.DeleteQueue, Bodies.DeleteQueue("q", force: true)),
        };
        _shard.Run(type, body);

        Assert.True(_shard.Store.HasDueWork);
        while (_shard.Store.HasDueWork)
        {
            Assert.Equal(alone, RecordAccessesOfAnEnqueue());
            _shard.Advance(0);
        }
    }

    [Theory]
    [InlineData(1, 2)]
    [InlineData(25, 50)]
    [InlineData(400, 800)]
    public void ATickProcessesJobsInProportionToItsSize(int percent, int jobs)
    {
        _shard.EnqueueMany("q", Jobs);
        _shard.Begin(CommandType.Purge, "q");
        while (_shard.Store.JobCount == Jobs)
            _shard.Advance(0);
        Assert.Equal(jobs, JobsRemovedBy(CommandType.Tick, Bodies.Tick(percent)));
    }

    [Theory]
    [InlineData(1, 32)]
    [InlineData(100, 100)]
    public void ALeaseRequestPurgesJobsOnlyInProportionToItsSize(int maxJobs, int purged)
    {
        _shard.EnqueueMany("q", Jobs);
        _shard.Begin(CommandType.Purge, "q");
        long before = _shard.Store.JobCount;
        Assert.Empty(_shard.Lease("q", maxJobs));
        Assert.Equal(purged, before - _shard.Store.JobCount);
    }

    [Fact]
    public void TheSmallestTicksFinishAnOperation()
    {
        using Shard shard = BulkShard.Create(jobsPerEntry: 1);
        shard.EnqueueMany("q", 10);
        OperationId purge = shard.Begin(CommandType.Purge, "q");
        for (int tick = 0; tick < 20; tick++)
            shard.Run(CommandType.Tick, Bodies.Tick(1));
        Assert.Equal("done 10/10/0", shard.Replica.Operation(purge));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(401)]
    public void ATickWithAnInvalidSizeIsRejected(int percent) =>
        Assert.StartsWith("InvalidCommand", _shard.Run(CommandType.Tick, Bodies.Tick(percent)), StringComparison.Ordinal);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void ASmallRequestFiresFewTimersOfABacklog(bool isReopened)
    {
        BeginRetentionBacklog();
        if (isReopened)
            _shard.Replica.Reopen();
        Assert.Equal(1, JobsRemovedBy(CommandType.Pause, Bodies.Operation("q")));
    }

    [Theory]
    [InlineData(1, 10)]
    [InlineData(25, 250)]
    [InlineData(400, 1_000)]
    public void ATickFiresTimersOfABacklogInProportionToItsSize(int percent, int timers)
    {
        BeginRetentionBacklog();
        Assert.Equal(timers, JobsRemovedBy(CommandType.Tick, Bodies.Tick(percent)));
    }

    [Fact]
    public void RequestsDoNotOutrunTheTimersOfTheirJobs()
    {
        BeginRetentionBacklog();
        long before = _shard.Store.JobCount;
        _shard.EnqueueMany("other", 100, new PlainJob { Payload = $"\"{new string('x', 98)}\"", DelayMs = 1 });
        Assert.InRange(before + 100 - _shard.Store.JobCount, 100, 500);
    }

    [Fact]
    public void AfterABacklogAnyEntryFiresItsDueTimers()
    {
        BeginRetentionBacklog();
        _shard.FinishOperations();
        _shard.EnqueueMany("other", 500, new PlainJob { DelayMs = 1 });
        _shard.Now++;
        _shard.Enqueue("q", new PlainJob());
        Assert.Equal(500, _shard.Store.LeasableCount("other"u8));
    }

    /// <summary>Lets the retention of all jobs end at once, of which the first entry removes a thousand.</summary>
    private void BeginRetentionBacklog()
    {
        _shard.EnqueueMany("q", Jobs, new PlainJob { IsDead = true, KeepDeadMs = 60_000 });
        _shard.Advance(60_000);
        Assert.Equal(Jobs - JobLimits.TimersPerEntry, _shard.Store.JobCount);
    }

    private long JobsRemovedBy(CommandType type, byte[] body)
    {
        long before = _shard.Store.JobCount;
        _shard.Run(type, body);
        return before - _shard.Store.JobCount;
    }

    private long RecordAccessesOfAnEnqueue()
    {
        long before = _shard.Store.ProgressCounter;
        _shard.Enqueue("other", new PlainJob());
        return _shard.Store.ProgressCounter - before;
    }
}
