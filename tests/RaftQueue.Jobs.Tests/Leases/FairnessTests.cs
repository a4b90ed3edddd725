using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Commands;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.TestKit;

namespace RaftQueue.Jobs.Tests.Leases;

/// <summary>Within one priority, groups take turns job by job, whatever <c>groupConcurrency</c> is.</summary>
public sealed class FairnessTests : IDisposable
{
    private readonly Shard _shard = new();
    private readonly Dictionary<JobId, string> _names = [];

    public void Dispose() => _shard.Dispose();

    [Theory]
    [InlineData(1, false, 5_000)]
    [InlineData(1_000, false, 5_000)]
    [InlineData(JobLimits.MaxGroupConcurrency, false, 100_000)]
    [InlineData(1, true, 5_000)]
    [Trait("Category", "Long")]
    public void BehindALargeBacklogEveryOtherCustomerGetsAJobWithin200Deliveries(int concurrency, bool isUnordered, int backlog)
    {
        SetGroupConcurrency(concurrency);
        PlainJob JobOf(string customer) => isUnordered ? new() { UnorderedGroup = customer } : Of(customer);
        for (int batch = 0; batch < TestRuns.Times(backlog / 1_000); batch++)
            _shard.Enqueue("q", [.. Enumerable.Repeat(JobOf("large"), 1_000)]);
        HashSet<JobId> waiting = [.. _shard.Enqueue("q", [.. Enumerable.Range(0, 100).Select(i => JobOf($"small-{i}"))])];
        for (int delivery = 0; delivery < 200; delivery++)
        {
            LeaseToken token = Assert.Single(_shard.Lease("q"));
            waiting.Remove(token.Job);
            _shard.Run(CommandType.Ack, Bodies.Ack([token]));
        }

        Assert.Empty(waiting);
    }

    [Fact]
    public void OneRequestGetsTheGroupsInTurnAndEachGroupInOrder()
    {
        SetGroupConcurrency(100);
        Enqueue("a1 a2 a3 a4 a5 b1 b2 -1 c1 -2");
        Assert.StartsWith("q [0,10,0,0,0,0,0]", _shard.Replica.Queue("q"), StringComparison.Ordinal);
        Assert.Equal("a1 b1 -1 c1 -2 a2 b2 a3 a4 a5", Lease(100));
    }

    [Fact]
    public void AHigherPriorityGoesFirstAndEachPriorityTakesItsOwnTurns()
    {
        SetGroupConcurrency(100);
        Enqueue("a1 a2 b1");
        Enqueue("a3 a4 b2", job => job with { Priority = 5 });
        Assert.Equal("a3 b2 a4 a1 b1 a2", Lease(100));
    }

    [Fact]
    public void AReleasedJobRegainsItsPositionAndARetryJoinsTheEndOfItsGroup()
    {
        SetGroupConcurrency(100);
        Enqueue("a1 a2 a3 a4");
        List<LeaseToken> tokens = _shard.Lease("q", 2);
        Enqueue("b1 b2");
        _shard.Run(CommandType.Nack, Bodies.Nack([tokens[0]], delayMs: 0));
        _shard.Run(CommandType.Release, Bodies.Release([tokens[1]]));
        Assert.Equal("a2 a3 b1 a4 b2 a1", Lease(100));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void AGroupKeepsItsTurnWhenItsFirstJobIsCancelledOrExpires(bool hasLimit)
    {
        SetGroupConcurrency(100);
        Enqueue("a1 b1 b2 c1", job => job with { Limits = hasLimit ? ["api"] : [] });
        _shard.Run(CommandType.Cancel, Bodies.CancelOrRetry(IdOf("b1")));
        Enqueue("d1", job => job with { Limits = hasLimit ? ["api"] : [], ExpireAfterMs = 5 });
        Enqueue("d2 e1", job => job with { Limits = hasLimit ? ["api"] : [] });
        _shard.Advance(10);
        Assert.Equal("a1 b2 c1 d2 e1", Lease(100));
    }

    [Theory]
    [InlineData(1, "a")]
    [InlineData(1, "b")]
    [InlineData(100, "a")]
    [InlineData(100, "b")]
    [InlineData(100, "ab")]
    public void GroupsTakeTurnsWhicheverOfThemHaveALimit(int concurrency, string limitedGroups)
    {
        SetGroupConcurrency(concurrency);
        _shard.SetLimit("api", concurrency: 1);
        PlainJob Limit(PlainJob job) =>
            limitedGroups.Contains(job.Group!, StringComparison.Ordinal) ? job with { Limits = ["api"] } : job;
        Enqueue("a1 a2 a3 a4", Limit);
        _shard.Advance(10);
        Enqueue("b1 b2", Limit);
        Assert.Equal("a1 b1 a2 b2 a3 a4", RunOneByOne());
    }

    [Fact]
    public void ABacklogWithALimitDoesNotHoldUpAJobWithoutAGroup()
    {
        SetGroupConcurrency(100);
        Enqueue("a1 a2 a3", job => job with { Limits = ["api"] });
        _shard.Advance(10);
        Enqueue("-1");
        Assert.Equal("a1 -1 a2 a3", Lease(100));
    }

    [Fact]
    public void AJobThatALimitHoldsBackDoesNotHideOtherJobsOfItsGroup()
    {
        SetGroupConcurrency(100);
        _shard.SetLimit("api", concurrency: 0);
        Enqueue("a1 a2", job => job with { Limits = ["api"] });
        Enqueue("a3");
        Assert.Equal("a3", Lease(100));
        Assert.False(_shard.Store.CanLease("q"u8, 0));
    }

    [Fact]
    public void GroupsTakeTurnsUnderALimitOfTheWholeQueue()
    {
        var settings = new SettingsPatch { Limits = [("groupConcurrency", 100L)], OtherDefaults = [("limits", new[] { "api" })] };
        _shard.Run(CommandType.PutQueue, Bodies.PutQueue("q", replaceAll: false, settings.Write));
        _shard.SetLimit("api", concurrency: 1);
        Enqueue("a1 a2 a3 b1 b2");
        Assert.Equal("a1 b1 a2 b2 a3", RunOneByOne());
    }

    [Fact]
    public void TheOldestReadyJobCountsWhileAnotherGroupHasTheTurn()
    {
        SetGroupConcurrency(100);
        Enqueue("a1 a2");
        long enqueuedAt = _shard.Now;
        _shard.Advance(500);
        Enqueue("b1");
        Assert.Equal("a1", Lease(1));
        Assert.Contains($"oldest {enqueuedAt} ", _shard.Replica.Queue("q"), StringComparison.Ordinal);
    }

    [Fact]
    public void AnUnorderedGroupIsNotHeldUpByAFailedOrLeasedJob()
    {
        Enqueue("a1 a2 a3 b1", job => new PlainJob { UnorderedGroup = job.Group });
        _shard.Run(CommandType.Nack, Bodies.Nack(_shard.Lease("q"), delayMs: 1_000));
        Assert.Equal("b1 a2 a3", Lease(100));
    }

    [Fact]
    public void ALargeConcurrencyIsEnforcedExactlyWhenItIsRaisedAndLowered()
    {
        SetGroupConcurrency(1_200);
        for (int batch = 0; batch < 3; batch++)
            _shard.Enqueue("q", [.. Enumerable.Repeat(Of("a"), 1_000)]);
        AssertReadyAndBlocked(1_200, 1_800);
        SetGroupConcurrency(1_300);
        _shard.Advance(1);
        AssertReadyAndBlocked(1_300, 1_700);
        SetGroupConcurrency(900);
        _shard.Run(CommandType.Ack, Bodies.Ack(_shard.Lease("q", 500)));
        AssertReadyAndBlocked(900, 1_600);
        SetGroupConcurrency(1_001);
        _shard.Advance(1);
        AssertReadyAndBlocked(1_001, 1_499);
    }

    [Fact]
    [Trait("Category", "Long")]
    public void APurgeFindsEveryJobWhileLeasesMoveTheGroupsJobsForward()
    {
        SetGroupConcurrency(JobLimits.MaxGroupConcurrency);
        for (int batch = 0; batch < 10; batch++)
            _shard.Enqueue("q", [.. Enumerable.Range(0, 1_000).Select(i => Of($"{i % 3}"))]);
        _shard.Run(CommandType.Purge, Bodies.Operation("q"));
        for (int step = 0; step < 1_000; step++)
        {
            Assert.Empty(_shard.Lease("q", 10));
            _shard.Advance(1);
        }

        AssertReadyAndBlocked(0, 0);
    }

    private static PlainJob Of(string? group) => new() { Group = group };

    private string SetGroupConcurrency(long concurrency)
    {
        var settings = new SettingsPatch { Limits = [("groupConcurrency", concurrency)] };
        return _shard.Run(CommandType.PutQueue, Bodies.PutQueue("q", replaceAll: false, settings.Write));
    }

    /// <summary>Enqueues one job per name. A name's first character is the job's group, or a dash for none.</summary>
    private void Enqueue(string names, Func<PlainJob, PlainJob>? change = null)
    {
        foreach (string name in names.Split(' '))
        {
            PlainJob job = Of(name[0] == '-' ? null : name[..1]);
            _names[_shard.Enqueue("q", change?.Invoke(job) ?? job)[0]] = name;
        }
    }

    private JobId IdOf(string name) => _names.Single(job => job.Value == name).Key;

    private string Lease(int maxJobs) => string.Join(' ', _shard.Lease("q", maxJobs).Select(token => _names[token.Job]));

    private string RunOneByOne()
    {
        var order = new List<string>();
        while (_shard.Lease("q") is [var token])
        {
            order.Add(_names[token.Job]);
            _shard.Run(CommandType.Ack, Bodies.Ack([token]));
            _shard.Advance(1);
        }

        return string.Join(' ', order);
    }

    private void AssertReadyAndBlocked(int ready, int blocked) =>
        Assert.Matches($@"^q \[0,{ready},\d+,\d+,0,0,{blocked}\]", _shard.Replica.Queue("q"));
}
