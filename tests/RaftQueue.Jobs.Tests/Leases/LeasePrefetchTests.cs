using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests;

/// <summary>Tests which jobs a lease request receives beyond its <c>maxJobs</c>.</summary>
public sealed class LeasePrefetchTests : IDisposable
{
    private static readonly PlainJob Plain = new();
    private readonly Shard _shard = new();

    public void Dispose() => _shard.Dispose();

    [Fact]
    public void FurtherJobsAreGrantedInDeliveryOrderUpToThePrefetchCount()
    {
        List<JobId> ids = _shard.Enqueue("q", Plain, Plain, Plain, Plain, Plain, new PlainJob { Priority = 1 });
        Assert.Equal([ids[5], ids[0], ids[1], ids[2]], Lease(maxJobs: 2, prefetch: 2));
    }

    [Theory]
    [InlineData("timeout")]
    [InlineData("expiry")]
    [InlineData("group")]
    [InlineData("limit")]
    public void AJobThatMustNotWaitEndsTheResponseAndGoesToAFreeSlot(string reason)
    {
        _shard.SetLimit("api", concurrency: 100);
        PlainJob urgent = reason switch
        {
            "timeout" => new() { TimeoutMs = 60_000 },
            "expiry" => new() { ExpireAfterMs = 60_000 },
            "group" => new() { Group = "g" },
            _ => new() { Limits = ["api"] },
        };
        List<JobId> ids = _shard.Enqueue("q", Plain, Plain, urgent, Plain);
        Assert.Equal(ids[..2], Lease());
        Assert.Equal(ids[2..], Lease());
    }

    [Fact]
    public void ALastAttemptIsNeitherPrefetchedNorFollowedByPrefetchedJobs()
    {
        List<JobId> ids = _shard.Enqueue("q", Plain, Plain, new PlainJob { MaxAttempts = 1 }, Plain, Plain);
        Assert.Equal(ids[..2], Lease());
        Assert.Equal(ids[2..4], Lease(maxJobs: 2));
    }

    [Fact]
    public void OnlyTheLastOfSeveralAttemptsIsNotPrefetched()
    {
        var twice = new PlainJob { MaxAttempts = 2 };
        List<JobId> ids = _shard.Enqueue("q", twice, twice);
        List<LeaseToken> first = _shard.Lease("q", prefetch: 10);
        Assert.Equal(2, first.Count);
        _shard.Run(CommandType.Nack, Bodies.Nack(first, "no", delayMs: 0));
        Assert.Equal(ids[..1], Lease());
    }

    [Theory]
    [InlineData("concurrency")]
    [InlineData("rate")]
    [InlineData("named limit")]
    [InlineData("default timeout")]
    public void ASettingOfTheQueuePreventsPrefetching(string setting)
    {
        _shard.SetLimit("api", concurrency: 100);
        _shard.Patch(
            "q",
            setting switch
            {
                "concurrency" => new SettingsPatch { Limits = [("concurrency", 100L)] },
                "rate" => new SettingsPatch { Limits = [("rate", new ModelMap { ["permits"] = 1000L, ["perMs"] = 1000L })] },
                "named limit" => new SettingsPatch { OtherDefaults = [("limits", (string[])["api"])] },
                _ => new SettingsPatch { Defaults = [("timeoutMs", 60_000)] },
            }
        );
        List<JobId> ids = _shard.Enqueue("q", Plain, Plain, Plain);
        Assert.Equal(ids[..2], Lease(maxJobs: 2));
    }

    [Fact]
    public void AReleasedJobGoesOnlyToAFreeSlot()
    {
        List<JobId> ids = _shard.Enqueue("q", Plain, Plain, Plain);
        _shard.Run(CommandType.Release, Bodies.Release(_shard.Lease("q", maxJobs: 2)));
        Assert.Equal(ids[..1], Lease());
        Assert.Equal(ids[1..], Lease());
    }

    [Fact]
    public void JobsOfALaterQueueDoNotOvertakeAJobThatMustNotWait()
    {
        List<JobId> ids = _shard.Enqueue("high", Plain, new PlainJob { TimeoutMs = 60_000 });
        ids.AddRange(_shard.Enqueue("low", Plain));
        _shard.Run(CommandType.Lease, Bodies.Lease(["high", "low"], prefetch: 10));
        Assert.Equal(ids[..1], _shard.Tokens.Select(token => token.Job));
        _shard.Run(CommandType.Lease, Bodies.Lease(["high", "low"], prefetch: 10));
        Assert.Equal(ids[1..], _shard.Tokens.Select(token => token.Job));
    }

    [Fact]
    public void PullAheadFollowsTheSameRules()
    {
        var later = new PlainJob { DelayMs = 100 };
        List<JobId> ids = _shard.Enqueue("q", later, later, later with { MaxAttempts = 1 }, later);
        Assert.Equal(ids[..2], _shard.Lease("q", pullAheadMs: 100, prefetch: 10).Select(token => token.Job));
    }

    private List<JobId> Lease(int maxJobs = 1, int prefetch = 10) =>
        [.. _shard.Lease("q", maxJobs, prefetch: prefetch).Select(token => token.Job)];
}
