using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests;

/// <summary>A backlog of one queue's timers does not delay the jobs of other queues.</summary>
public sealed class TimerBacklogTests : IDisposable
{
    private const long BacklogAtMs = 10_000;

    private readonly Shard _shard = new();

    public static TheoryData<string> Backlogs => ["due", "expiry"];

    public void Dispose() => _shard.Dispose();

    [Theory]
    [MemberData(nameof(Backlogs))]
    public void AnAckFreesItsDependentsAndItsPermit(string backlog)
    {
        _shard.Run(CommandType.PutLimit, Bodies.PutLimit("stripe", new Limit(1, null)));
        JobId first = _shard.Enqueue("first", new PlainJob { Limits = ["stripe"] })[0];
        List<LeaseToken> lease = _shard.Lease("first", leaseMs: 60_000);
        _shard.Enqueue("dependent", [.. Enumerable.Repeat(new PlainJob { DependsOn = [Bodies.DependencyOn(first)] }, 10)]);
        _shard.Enqueue("limited", new PlainJob { Limits = ["stripe"] });
        StartBacklog(backlog);

        _shard.Run(CommandType.Ack, Bodies.Ack(lease));

        Assert.Equal(10, _shard.Lease("dependent", maxJobs: 10).Count);
        Assert.Single(_shard.Lease("limited"));
        Assert.True(_shard.Store.HasTimerBacklog);
    }

    [Theory]
    [MemberData(nameof(Backlogs))]
    public void JobsBecomeDueAndLeasesExpireOnTime(string backlog)
    {
        JobId delayed = _shard.Enqueue("other", new PlainJob { DelayMs = BacklogAtMs + 5 })[0];
        JobId abandoned = _shard.Enqueue("abandoned", new PlainJob { MaxAttempts = 1 })[0];
        _shard.Lease("abandoned", leaseMs: BacklogAtMs + 3);
        StartBacklog(backlog);

        _shard.Advance(10);

        Assert.Equal(JobState.Ready, _shard.Replica.Snapshot(delayed)!.State);
        Assert.Equal(JobState.Dead, _shard.Replica.Snapshot(abandoned)!.State);
        Assert.True(_shard.Store.HasTimerBacklog);
    }

    [Fact]
    [Trait("Category", "Long")]
    public void ARetryDoesNotOvertakeTheDueJobsOfItsOwnQueue()
    {
        JobId retry = _shard.Enqueue("large", new PlainJob())[0];
        _shard.Run(CommandType.Nack, Bodies.Nack(_shard.Lease("large"), delayMs: BacklogAtMs + 5));
        StartBacklog("due");
        _shard.Advance(10);

        List<JobId> order = [];
        while (_shard.Lease("large", maxJobs: 1000) is { Count: > 0 } leased)
            order.AddRange(leased.Select(token => token.Job));

        Assert.Equal(retry, order[^1]);
    }

    private void StartBacklog(string kind)
    {
        PlainJob job = kind == "due" ? new() { DelayMs = BacklogAtMs } : new() { ExpireAfterMs = BacklogAtMs };
        for (int i = 0; i < 5; i++)
            _shard.Enqueue("large", [.. Enumerable.Repeat(job, 1000)]);
        _shard.Advance(BacklogAtMs);
    }
}
