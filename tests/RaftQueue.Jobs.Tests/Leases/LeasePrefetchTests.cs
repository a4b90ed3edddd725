using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.TestKit;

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
    [InlineData("unordered group")]
    [InlineData("limit")]
    public void AJobThatMustNotWaitEndsTheResponseAndGoesToAFreeSlot(string reason)
    {
        _shard.SetLimit("api", concurrency: 100);
        PlainJob urgent = reason switch
        {
            "timeout" => new() { TimeoutMs = 9_999 },
            "expiry" => new() { ExpireAfterMs = 60_000 },
            "unordered group" => new() { UnorderedGroup = "g" },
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
                _ => new SettingsPatch { Defaults = [("timeoutMs", 9_999)] },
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
        List<JobId> ids = _shard.Enqueue("high", Plain, new PlainJob { TimeoutMs = 9_999 });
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

    [Fact]
    public void AJobWithATimeoutOfTenSecondsIsPrefetched()
    {
        List<JobId> ids = _shard.Enqueue("q", Plain, new PlainJob { TimeoutMs = 10_000 });
        Assert.Equal(ids, Lease());
    }

    [Theory]
    [InlineData(4, 1)]
    [InlineData(17, 1)]
    [InlineData(18, 2)]
    [InlineData(100, 50)]
    public void PrefetchingLeavesSixteenGroupsAndHalfOfAllGroupsToOtherWorkers(int groups, int leased)
    {
        List<JobId> heads = EnqueueInGroups(groups);
        EnqueueInGroups(groups);
        Assert.Equal(heads[..leased], Lease(prefetch: 200));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public void FewGroupsAreNeitherPrefetchedNorDelayedByABacklogOfLowerPriority(int maxJobs)
    {
        _shard.Enqueue("q", [.. Enumerable.Repeat(Plain, 100)]);
        List<JobId> heads = EnqueueInGroups(4, priority: 1);
        Assert.Equal(heads[..maxJobs], Lease(maxJobs));
    }

    [Fact]
    public void PrefetchedJobsThatAreReleasedKeepTheirGroupsAndTheirTurns()
    {
        List<JobId> heads = EnqueueInGroups(40);
        List<JobId> successors = EnqueueInGroups(40);
        List<LeaseToken> tokens = _shard.Lease("q", prefetch: 10);
        Assert.Equal(11, tokens.Count);
        _shard.Ack(tokens[0]);
        _shard.Run(CommandType.Release, Bodies.Release(tokens[1..]));
        Assert.Equal(heads[1..].Append(successors[0]), Lease(maxJobs: 100));
    }

    [Theory]
    [InlineData(1, 2)]
    [InlineData(2, 1)]
    public void AJobThatAnotherOfItsGroupCouldOvertakeIsNotPrefetched(int jobsPerGroup, long laterConcurrency)
    {
        _shard.Patch("q", new SettingsPatch { Limits = [("groupConcurrency", 2L)] });
        for (int i = 0; i < jobsPerGroup; i++)
            EnqueueInGroups(40);
        _shard.Patch("q", new SettingsPatch { Limits = [("groupConcurrency", laterConcurrency)] });
        Assert.Single(Lease());
    }

    [Fact]
    public void PrefetchingInManyGroupsMatchesTheReferenceModel()
    {
        for (int seed = 0; seed < TestRuns.Times(8); seed++)
            ModelRun.CheckPrefetchInGroups(seed);
    }

    private List<JobId> EnqueueInGroups(int groups, int priority = 0) =>
        _shard.Enqueue("q", [.. Enumerable.Range(0, groups).Select(i => new PlainJob { Group = $"g{i}", Priority = priority })]);

    private List<JobId> Lease(int maxJobs = 1, int prefetch = 10) =>
        [.. _shard.Lease("q", maxJobs, prefetch: prefetch).Select(token => token.Job)];
}
