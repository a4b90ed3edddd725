using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Costs;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Jobs.Views;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Tests.Defaults;

/// <summary>Depending on large results costs no more than depending on small ones, and loses none of them.</summary>
public sealed class SharedResultTests
{
    [Theory]
    [InlineData(4, true)]
    [InlineData(5, false)]
    public void AJoinKeepsResultsWithoutCopyingThem(byte version, bool grows)
    {
        using var q = new DefaultsShard(version);
        q.Run(CommandType.PutQuota, QuotaBodies.Put("q", maxBytes: 1L << 30));
        string[] results = [.. Enumerable.Range(1, 3).Select(digit => new string((char)('0' + digit), 100_000))];
        JobId[] parts = [.. results.Select(result => Succeed(q, result))];
        long pages = q.Shard.Store.Size.Pages;
        JobId join = q.Enqueue(
            new PlainJob { DependsOn = [.. parts.Select(Bodies.DependencyOn)], DelayMs = 9 * DefaultsShard.DayMs }
        );
        Assert.Equal(grows, q.Shard.Store.Size.Pages > pages + 25);
        string shown = q[join]!.Dependencies;
        Assert.All(results, result => Assert.Contains(result, shown, StringComparison.Ordinal));

        q.Retry(parts[0]);
        q.Ack(q.Lease(), "0");
        q.Wait(days: 1);
        q.Shard.Replica.Reopen();
        Assert.Equal((null, shown), (q[parts[1]], q[join]!.Dependencies));
        Capacity.ByteRecount.Check(q.Shard.Replica);
        q.Cancel(join);
        q.Wait(days: 1);
        Assert.Equal(0, q.Shard.Store.Tables.Root.JobBytes);
    }

    [Fact]
    [Trait("Category", "Long")]
    public void AnotherShardReceivesLargeResultsInSeveralEntries()
    {
        using var scenario = new CostScenario();
        JobId[] parts = scenario.Succeed(scenario.Enqueue(200, new()), result: CostScenario.Megabyte);
        scenario.Run(CommandType.Settings, Bodies.Settings(new() { Shards = 2 }));
        Dependency[] awaited = [.. parts.Select(id => Bodies.DependencyOn(id) with { Number = id.Sequence })];
        JobStore store = scenario.Run(CommandType.Await, Bodies.Await(new ShardId(1), awaited)).Shard.Store;
        Assert.InRange(store.Tables.Timers.MessageCount, 1, 140);
        Bulk.BulkShard.FinishOperations(scenario.Shard);
        Assert.Equal(parts.Select(id => id.Sequence), store.Messages().Select(NumberOfFullReport));
    }

    private static ulong NumberOfFullReport(ShardMessage message)
    {
        Assert.True(DependencyChangedCommand.TryRead(message.Body, out DependencyChangedCommand report));
        Assert.Equal(CostScenario.Megabyte.Length, report.Result.Length);
        return report.Number;
    }

    private static JobId Succeed(DefaultsShard q, string result)
    {
        JobId id = q.Enqueue(new PlainJob());
        q.Ack(q.Lease(), result);
        return id;
    }
}
