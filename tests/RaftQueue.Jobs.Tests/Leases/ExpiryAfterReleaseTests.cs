using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests;

/// <summary>A released job expires at its original deadline, unless any of its work may have been done.</summary>
public sealed class ExpiryAfterReleaseTests : IDisposable
{
    private readonly Shard _shard = new();
    private readonly JobId _job;

    public ExpiryAfterReleaseTests() =>
        _job = _shard.Enqueue(
            "g",
            new PlainJob { ExpireAfterMs = 2000, Retry = new RetryPolicy(BackoffKind.Fixed, 100, 100, 0) }
        )[0];

    private (JobState, JobReason) Outcome => (_shard.Replica.Snapshot(_job)!.State, _shard.Replica.Snapshot(_job)!.Reason);

    public void Dispose() => _shard.Dispose();

    [Theory]
    [InlineData(CommandType.Release, null)]
    [InlineData(CommandType.Release, 300L)]
    [InlineData(CommandType.Revoke, null)]
    public void RepeatedReleasesKeepTheOriginalDeadline(CommandType type, long? delayMs)
    {
        for (int i = 0; i < 3; i++)
        {
            _shard.Run(type, Bodies.Release(Lease(), delayMs));
            _shard.Advance(500);
        }

        _shard.Advance(499);
        Assert.Equal((JobState.Ready, JobReason.None), Outcome);
        _shard.Advance(1);
        Assert.Equal((JobState.Dead, JobReason.Expired), Outcome);
    }

    [Theory]
    [InlineData(60_000)]
    [InlineData(1000)] // The lease has expired, so the release is late.
    public void AJobThatIsReleasedAfterItsDeadlineDiesImmediately(long leaseMs)
    {
        List<LeaseToken> lease = _shard.Lease("g", leaseMs: leaseMs);
        _shard.Advance(5000);

        _shard.Run(CommandType.Release, Bodies.Release(lease));

        Assert.Equal((JobState.Dead, JobReason.Expired), Outcome);
    }

    [Theory]
    [InlineData("started")]
    [InlineData("nack")]
    [InlineData("expiry")]
    [InlineData("reschedule")]
    [InlineData("nack and retry")]
    public void AJobThatHasBegunDoesNotExpireAfterARelease(string history)
    {
        List<LeaseToken> first = Lease();
        if (history == "started")
            _shard.Run(CommandType.Release, Bodies.Release(first, started: true));
        else if (history == "reschedule")
            _shard.Run(CommandType.Reschedule, Bodies.Reschedule(first, delayMs: 0));
        else if (history != "expiry")
            _shard.Run(CommandType.Nack, Bodies.Nack(first, dead: history != "nack"));
        if (history == "nack and retry")
            _shard.Run(CommandType.Retry, Bodies.CancelOrRetry(_job));
        _shard.Advance(1000);
        _shard.Advance(100);

        _shard.Run(CommandType.Release, Bodies.Release(Lease()));
        _shard.Advance(5000);

        Assert.Equal((JobState.Ready, JobReason.None), Outcome);
    }

    [Fact]
    public void ASucceededJobThatIsRetriedStillExpiresAfterARelease()
    {
        _shard.Run(CommandType.Ack, Bodies.Ack(Lease()));
        _shard.Run(CommandType.Retry, Bodies.CancelOrRetry(_job));

        _shard.Run(CommandType.Release, Bodies.Release(Lease()));
        _shard.Advance(5000);

        Assert.Equal((JobState.Dead, JobReason.Expired), Outcome);
    }

    private List<LeaseToken> Lease() => [Assert.Single(_shard.Lease("g"))];
}
