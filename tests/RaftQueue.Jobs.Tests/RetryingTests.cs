using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests;

/// <summary>A queue reports how many of its scheduled jobs are waiting because an attempt failed.</summary>
public sealed class RetryingTests : IDisposable
{
    private const long BackOffMs = 5_000;

    private readonly Shard _shard = new();
    private readonly PlainJob _job = new() { Retry = new RetryPolicy(BackoffKind.Fixed, BackOffMs, BackOffMs, 0) };

    public void Dispose() => _shard.Dispose();

    [Fact]
    public void AFailedAttemptCountsUntilTheNextOneIsDue()
    {
        _shard.Enqueue("q", _job, _job, new PlainJob { DelayMs = BackOffMs * 10 });
        _shard.Run(CommandType.Nack, Bodies.Nack(_shard.Lease("q")));
        Assert.Contains("[2,1,0,0,0,0,0] retrying 1 ", _shard.Replica.Queue("q"), StringComparison.Ordinal);
        _shard.Lease("q", leaseMs: 100);
        _shard.Advance(100);
        Assert.Contains("[3,0,0,0,0,0,0] retrying 2 ", _shard.Replica.Queue("q"), StringComparison.Ordinal);
        _shard.Advance(BackOffMs);
        Assert.Contains("[1,2,0,0,0,0,0] oldest", _shard.Replica.Queue("q"), StringComparison.Ordinal);
    }

    [Fact]
    public void AJobWhoseLastRunSucceededDoesNotCountAsRetrying()
    {
        _shard.Enqueue("q", _job);
        _shard.Run(CommandType.Nack, Bodies.Nack(_shard.Lease("q")));
        _shard.Advance(BackOffMs);
        _shard.Run(CommandType.Reschedule, Bodies.Reschedule(_shard.Lease("q"), delayMs: BackOffMs));
        Assert.Contains("[1,0,0,0,0,0,0] oldest", _shard.Replica.Queue("q"), StringComparison.Ordinal);
    }
}
