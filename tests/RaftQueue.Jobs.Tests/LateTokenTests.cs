using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests;

/// <summary>
/// An expired lease counts as a failed attempt, but its token stays valid until something else happens to the job.
/// </summary>
public sealed class LateTokenTests : IDisposable
{
    private const long LeaseMs = 1_000;
    private const long BackOffMs = 5_000;

    private readonly Shard _shard = new();
    private readonly PlainJob _job = new() { Payload = "1", Retry = new RetryPolicy(BackoffKind.Fixed, BackOffMs, BackOffMs, 0) };

    public void Dispose() => _shard.Dispose();

    [Fact]
    public void AJobWhoseLeaseExpiredWaitsForItsBackoff()
    {
        JobId id = LeaseAndExpire(_job).Job;
        Assert.Contains("State = Scheduled", _shard.Text(id), StringComparison.Ordinal);
        Assert.Contains("Error = lease expired", _shard.Text(id), StringComparison.Ordinal);
        Assert.Empty(_shard.Lease("q", pullAheadMs: BackOffMs));
        _shard.Now += BackOffMs;
        Assert.Equal(id, Assert.Single(_shard.Lease("q")).Job);
        Assert.Contains("Attempt = 2,", _shard.Text(id), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(BackOffMs)] // The job is ready again but has not been leased yet.
    public void ALateAckFinishesTheJob(long later)
    {
        LeaseToken token = LeaseAndExpire(_job);
        _shard.Advance(later);
        Assert.EndsWith("\n  Ok", _shard.Run(CommandType.Ack, Bodies.Ack([token], "\"done\"")), StringComparison.Ordinal);
        string text = _shard.Text(token.Job);
        Assert.Contains("State = Succeeded", text, StringComparison.Ordinal);
        Assert.Contains("Result = \"done\"", text, StringComparison.Ordinal);
        Assert.DoesNotContain("lease expired", text, StringComparison.Ordinal);
        Assert.Empty(_shard.Lease("q"));
        Assert.EndsWith("\n  Ok", _shard.Run(CommandType.Ack, Bodies.Ack([token])), StringComparison.Ordinal);
        Assert.EndsWith("\n  LeaseLost", _shard.Run(CommandType.Nack, Bodies.Nack([token])), StringComparison.Ordinal);
    }

    [Fact]
    public void ALateExtendMakesTheJobLeasedAgain()
    {
        LeaseToken token = LeaseAndExpire(_job);
        string before = _shard.Text(token.Job);
        Assert.Contains("Status = Ok", _shard.Run(CommandType.Extend, Bodies.Extend([token], LeaseMs)), StringComparison.Ordinal);
        string text = _shard.Text(token.Job);
        Assert.Contains("State = Leased", text, StringComparison.Ordinal);
        Assert.Contains("Attempt = 1,", text, StringComparison.Ordinal);
        Assert.DoesNotContain("lease expired", text, StringComparison.Ordinal);
        Assert.NotEqual(before, text);
        _shard.Advance(LeaseMs - 1);
        Assert.EndsWith("\n  Ok", _shard.Run(CommandType.Ack, Bodies.Ack([token])), StringComparison.Ordinal);
    }

    [Fact]
    public void ALateReleaseRefundsTheAttemptAndALateNackFailsOnce()
    {
        LeaseToken token = LeaseAndExpire(_job);
        Assert.EndsWith("\n  Ok", _shard.Run(CommandType.Release, Bodies.Release([token])), StringComparison.Ordinal);
        Assert.Contains("State = Ready", _shard.Text(token.Job), StringComparison.Ordinal);
        Assert.Contains("Attempt = 0,", _shard.Text(token.Job), StringComparison.Ordinal);

        token = LeaseAndExpire(null);
        Assert.EndsWith(
            "\n  Ok",
            _shard.Run(CommandType.Nack, Bodies.Nack([token], "late", delayMs: 7)),
            StringComparison.Ordinal
        );
        Assert.Contains("Error = late", _shard.Text(token.Job), StringComparison.Ordinal);
        Assert.EndsWith("totals 1/0/2", _shard.Replica.Queue("q"), StringComparison.Ordinal);
        _shard.Now += 7;
        Assert.Single(_shard.Lease("q"));
    }

    [Fact]
    public void OnlyAnAckIsAcceptedForAJobThatDiedOfLeaseExpiry()
    {
        LeaseToken token = LeaseAndExpire(_job with { MaxAttempts = 1 });
        Assert.Contains("State = Dead, Reason = Attempts", _shard.Text(token.Job), StringComparison.Ordinal);
        Assert.EndsWith("\n  LeaseLost", _shard.Run(CommandType.Nack, Bodies.Nack([token])), StringComparison.Ordinal);
        Assert.EndsWith("\n  LeaseLost", _shard.Run(CommandType.Release, Bodies.Release([token])), StringComparison.Ordinal);
        Assert.Contains(
            "Status = LeaseLost",
            _shard.Run(CommandType.Extend, Bodies.Extend([token], LeaseMs)),
            StringComparison.Ordinal
        );
        Assert.EndsWith("\n  Ok", _shard.Run(CommandType.Ack, Bodies.Ack([token])), StringComparison.Ordinal);
        Assert.Contains("State = Succeeded, Reason = None", _shard.Text(token.Job), StringComparison.Ordinal);
    }

    [Fact]
    public void LeasingReplacingRetryingOrCancellingInvalidatesTheToken()
    {
        LeaseToken leased = LeaseAndExpire(_job);
        _shard.Now += BackOffMs;
        LeaseToken next = Assert.Single(_shard.Lease("q"));
        AssertLost(leased);
        Assert.EndsWith("\n  Ok", _shard.Run(CommandType.Ack, Bodies.Ack([next])), StringComparison.Ordinal);

        PlainJob unique = _job with { Key = "k" };
        LeaseToken replaced = LeaseAndExpire(unique);
        _shard.Enqueue("q", unique with { Payload = "2", OnConflict = ConflictChoice.Replace });
        Assert.Contains("Payload = 2", _shard.Text(replaced.Job), StringComparison.Ordinal);
        AssertLost(replaced);
        _shard.Run(CommandType.Ack, Bodies.Ack(_shard.Lease("q")));

        LeaseToken retried = LeaseAndExpire(_job with { MaxAttempts = 1 });
        _shard.Run(CommandType.Retry, Bodies.CancelOrRetry(retried.Job), single: true);
        AssertLost(retried);
        _shard.Run(CommandType.Ack, Bodies.Ack(_shard.Lease("q")));

        LeaseToken cancelled = LeaseAndExpire(_job);
        _shard.Run(CommandType.Cancel, Bodies.CancelOrRetry(cancelled.Job), single: true);
        AssertLost(cancelled);
        _shard.Run(CommandType.Retry, Bodies.CancelOrRetry(cancelled.Job), single: true);
        AssertLost(cancelled);
    }

    private void AssertLost(LeaseToken token)
    {
        string before = _shard.Text(token.Job);
        Assert.EndsWith("\n  LeaseLost", _shard.Run(CommandType.Ack, Bodies.Ack([token])), StringComparison.Ordinal);
        Assert.Equal(before, _shard.Text(token.Job));
    }

    /// <summary>Enqueues the job if one is given, leases the next job, and lets that lease expire.</summary>
    private LeaseToken LeaseAndExpire(PlainJob? job)
    {
        if (job is not null)
            _shard.Enqueue("q", job);
        LeaseToken token = Assert.Single(_shard.Lease("q", leaseMs: LeaseMs));
        _shard.Advance(LeaseMs);
        return token;
    }
}
