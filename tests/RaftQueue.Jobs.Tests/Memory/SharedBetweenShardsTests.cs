using System.Text;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Golden;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Tests;

/// <summary>Tests the values that a shard passes to the threads of other shards.</summary>
public sealed class SharedBetweenShardsTests : IDisposable
{
    private readonly RecordedCluster _cluster = new(ClusterVersions.Newest);
    private readonly string[] _names = [NameIn(0), NameIn(1)];

    public SharedBetweenShardsTests()
    {
        _cluster.StartTerm();
        _cluster.RunEverywhere(CommandType.Settings, Bodies.Settings(new() { Shards = 2 }));
    }

    public void Dispose() => _cluster.Dispose();

    [Fact]
    public void AFullLimitIsPublishedUntilItsUsageItsSettingOrTheTimeFreesAPermit()
    {
        JobStore home = _cluster.StoreOf(0);
        bool IsFullIn(long ms) => home.Tables.LimitUses.Full!.Contains(Encoding.UTF8.GetBytes(_names[0]), _cluster.Now + ms);
        void Set(int concurrency, RateLimit? rate = null) =>
            _cluster.RunEverywhere(CommandType.PutLimit, Bodies.PutLimit("n*", new(concurrency, rate, IsClusterWide: true)));
        LeaseToken Start()
        {
            _cluster.Enqueue(_names[0], new PlainJob { Limits = [_names[0]] });
            return _cluster.Lease(_names[0], 1).Single();
        }

        Set(1);
        LeaseToken first = Start();
        home.ShareFullLimits(shard => _cluster.StoreOf(shard.Value));
        Assert.True(IsFullIn(0));
        Set(2);
        Assert.False(IsFullIn(0));
        Start();
        Assert.True(IsFullIn(0));
        _cluster.Run(0, CommandType.Ack, Bodies.Ack([first]));
        Assert.False(IsFullIn(0));
        Set(9, new RateLimit(1, 10_000, 1));
        Start();
        Assert.Equal((true, false), (IsFullIn(9_000), IsFullIn(12_000)));
    }

    [Theory]
    [InlineData(4, 0, 4)]
    [InlineData(12, 2, 10)]
    [InlineData(99, 4, 12)]
    public void BothLeadersTakeAQuotasExcessFromTheLargestHistory(int excessJobs, int fromSmall, int fromLarge)
    {
        foreach ((string queue, int count) in _names.Zip([4, 12]))
        {
            _cluster.Enqueue(queue, Enumerable.Repeat(new PlainJob(), count));
            _cluster.Run(queue, CommandType.Ack, Bodies.Ack(_cluster.Lease(queue, count)));
        }

        _cluster.Run(0, CommandType.PutQuota, QuotaBodies.Put("n*", maxQueues: 2, maxBytes: 1));
        QuotaExcess[] excess = [new(_cluster.StoreOf(0).Quotas.Rows[0].Quota, _cluster.StoreOf(0).HistoryBytes / 4 * excessJobs)];
        long laterMs = _cluster.Now + 3_600_000;
        int RemovedBy(int shard)
        {
            HistoryCandidates[] others = HistoryPlan.Candidates(_cluster.StoreOf(1 - shard), excess, laterMs);
            return new HistoryPlan(_cluster.StoreOf(shard), excess, laterMs, others).Command?.Jobs.Count ?? 0;
        }

        Assert.Equal((fromSmall, fromLarge), (RemovedBy(0), RemovedBy(1)));
    }

    private static string NameIn(int shard) =>
        Enumerable.Range(10, 90).Select(number => $"n{number}").First(name => RecordedCluster.ShardOf(name) == shard);
}
