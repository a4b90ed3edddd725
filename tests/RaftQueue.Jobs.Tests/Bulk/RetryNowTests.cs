using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests.Bulk;

/// <summary>Tests what happens to jobs while an operation is ending their backoff.</summary>
public sealed class RetryNowTests : IDisposable
{
    private const int Jobs = 20;
    private const long HourMs = 3_600_000;

    private static readonly string Queue = BulkShard.QueueOf(0, "q");
    private static readonly ModelFilter Retrying = new() { Queue = Queue, Retrying = true };

    private readonly Shard _shard = BulkShard.Create(jobsPerEntry: 1);

    public RetryNowTests()
    {
        _shard.EnqueueMany(Queue, Jobs);
        FailReadyJobs();
    }

    public void Dispose() => _shard.Dispose();

    [Fact]
    public void AJobThatFailsAgainIsRetriedOnlyOnce()
    {
        OperationId retry = _shard.Begin(BulkAction.RetryNow, Retrying);
        int runs = 0;
        for (int tick = 0; tick < 5 * Jobs; tick++)
        {
            _shard.Advance(1);
            runs += FailReadyJobs();
        }

        Assert.Equal((Jobs, "done 20/20/0"), (runs, _shard.Replica.Operation(retry)));
    }

    [Fact]
    public void AJobThatHasGotADelayOfItsOwnIsSkipped()
    {
        JobId job = _shard.Enqueue(Queue, new PlainJob())[0];
        FailReadyJobs(delayMs: 10);
        OperationId retry = _shard.Begin(BulkAction.RetryNow, Retrying);
        _shard.Advance(10);
        _shard.Run(CommandType.Release, Bodies.Release(_shard.Lease(Queue), HourMs));
        _shard.FinishOperations();
        Assert.Equal(("Scheduled", "done 21/20/1 NoLongerMatches=1"), (_shard.StateOf(job), _shard.Replica.Operation(retry)));
    }

    [Fact]
    public void ALaterCancelTakesPrecedence()
    {
        OperationId retry = _shard.Begin(BulkAction.RetryNow, Retrying);
        _shard.Begin(BulkAction.Cancel, Retrying);
        _shard.FinishOperations();
        Assert.Equal((0, "done 20/0/20 NoLongerMatches=20"), (FailReadyJobs(), _shard.Replica.Operation(retry)));
    }

    [Fact]
    public void TheFilterMustSelectRetryingJobs() =>
        Assert.Equal(ResultCode.InvalidCommand, _shard.RunAs(null, CommandType.Bulk, Bodies.Bulk(BulkAction.RetryNow, new())));

    private int FailReadyJobs(long delayMs = HourMs)
    {
        List<LeaseToken> leases = _shard.Lease(Queue, Jobs);
        if (leases.Count > 0)
            _shard.Run(CommandType.Nack, Bodies.Nack(leases, delayMs: delayMs));
        return leases.Count;
    }
}
