using System.Globalization;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Recovery;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Primitives;
using static RaftQueue.Jobs.Tests.Recovery.LoggedCluster;

namespace RaftQueue.Jobs.Tests;

/// <summary>A limit with <c>scope: cluster</c> holds across shards, whenever their messages arrive.</summary>
public sealed class PermitLoanTests : IDisposable
{
    private const int Home = 0;
    private const int Borrower = 1;
    private static readonly string Api = QueueIn(Home, "api");

    /// <summary>Set by jepsen-style-tests/compatibility/logs.sh, because random runs rarely reach these cases.</summary>
    private static readonly string? LogDirectory = Environment.GetEnvironmentVariable("RAFTQUEUE_SAVE_LOGS");

    private readonly LoggedCluster _cluster = new(
        LogDirectory is null
            ? ClusterVersions.Newest
            : byte.Parse(Environment.GetEnvironmentVariable("RAFTQUEUE_LOG_VERSION")!, CultureInfo.InvariantCulture)
    );

    public void Dispose()
    {
        foreach (LoggedShard shard in LogDirectory is null ? [] : _cluster.Shards)
            File.WriteAllBytes(Path.Combine(LogDirectory!, $"loans-{shard.Store.StateHash:x}"), shard.EncodedLog);
        _cluster.Dispose();
    }

    [Fact]
    public void AShardThatWaitedLongTakesNoPermitsAfterItsLastJob()
    {
        Put(Api, concurrency: 0);
        Enqueue(Borrower, 1, Api);
        Assert.Empty(Lease(Borrower));
        for (int minute = 0; minute < 60; minute++)
            _cluster.Settle(afterMs: 60_000);
        Put(Api, concurrency: 1);
        Ack(Borrower, [Assert.Single(Lease(Borrower))]);
        Enqueue(Home, 10, Api);
        for (int job = 0; job < 10; job++)
            Ack(Home, [Assert.Single(Lease(Home))]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void JobsThatStartedBeforeTheLimitAppliedCountInEveryShard(bool isQueueWide)
    {
        if (isQueueWide)
            Put(Api, concurrency: 2);
        Enqueue(Borrower, 5, isQueueWide ? [] : [Api]);
        List<LeaseToken> running = Lease(Borrower);
        if (isQueueWide)
            SetQueueLimits(Borrower, Api);
        else
            Put(Api, concurrency: 2);
        _cluster.Settle();
        Enqueue(Home, 5, Api);
        Assert.Empty(Lease(Home));
        Ack(Borrower, running[..3]);
        Assert.Empty(Lease(Home));
        Ack(Borrower, [running[3]]);
        Assert.Single(Lease(Home));
        Ack(Borrower, [running[4]]);
        Assert.Single(Lease(Home));
    }

    /// <summary>The backlog lets jobs start before their shard has reported the end of the previous ones.</summary>
    [Fact]
    public void ARateHoldsDuringATimerBacklog()
    {
        Put("customer:*", concurrency: null, new RateLimit(2, 3_600_000, 2));
        string[] customers = [.. Enumerable.Range(0, 400).Select(i => QueueIn(Home, $"customer:{i}:"))];
        PlainJob[] jobs = [.. customers.Chunk(8).Select(names => new PlainJob { Limits = names })];
        Enqueue(Borrower, [.. jobs, .. jobs]);
        Assert.Empty(_cluster.Lease(Borrower, maxJobs: 100));
        // Deliver the permits without advancing the clock, so that none expires.
        for (long now = _cluster.Now; _cluster.Deliver(Borrower) || _cluster.Deliver(Home); )
            _cluster.Now = now;
        _cluster.Now += 10;
        List<LeaseToken> first = _cluster.Lease(Borrower, maxJobs: jobs.Length);
        for (int batch = 0; batch < 5; batch++)
            Enqueue(Borrower, [.. Enumerable.Repeat(new PlainJob { DelayMs = 100 }, 1000)], "delayed");
        _cluster.Now += 200;
        Run(Borrower, CommandType.Tick, Bodies.Empty());
        Assert.True(_cluster.Shards[Borrower].Store.HasTimerBacklog);
        Ack(Borrower, first);
        Assert.Equal(2 * jobs.Length, first.Count + _cluster.Lease(Borrower, maxJobs: 100).Count);
        _cluster.Settle(afterMs: 10_000);
        Enqueue(Home, [.. customers.Select(name => new PlainJob { Limits = [name] })]);
        Assert.Empty(Lease(Home));
    }

    private void Put(string name, long? concurrency, RateLimit? rate = null) =>
        _cluster.RunEverywhere(CommandType.PutLimit, Bodies.PutLimit(name, new Limit(concurrency, rate, IsClusterWide: true)));

    private void SetQueueLimits(int shard, params string[] limits)
    {
        var settings = new SettingsPatch { OtherDefaults = [("limits", limits)] };
        Run(shard, CommandType.PutQueue, Bodies.PutQueue(QueueIn(shard), replaceAll: true, settings.Write));
    }

    private void Enqueue(int shard, int jobs, params string[] limits) =>
        Enqueue(shard, [.. Enumerable.Repeat(new PlainJob { Limits = limits }, jobs)]);

    private void Enqueue(int shard, PlainJob[] jobs, string prefix = "jobs") =>
        Run(shard, CommandType.Enqueue, Bodies.Enqueue(QueueIn(shard, prefix), single: false, jobs));

    private List<LeaseToken> Lease(int shard)
    {
        _cluster.Settle();
        return _cluster.Lease(shard, maxJobs: 100);
    }

    private void Ack(int shard, List<LeaseToken> tokens) => Run(shard, CommandType.Ack, Bodies.Ack(tokens));

    private void Run(int shard, CommandType type, byte[] body) => Assert.Equal(ResultCode.Ok, _cluster.Run(shard, type, body));
}
