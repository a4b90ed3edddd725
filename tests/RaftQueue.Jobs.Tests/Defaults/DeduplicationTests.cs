using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Pages;

namespace RaftQueue.Jobs.Tests.Defaults;

/// <summary>A job that is sent again with its deduplication key has no effect.</summary>
public sealed class DeduplicationTests
{
    private static readonly PlainJob Row = new() { DeduplicationKey = "row", KeepMs = 0 };

    [Theory]
    [InlineData(4, false)]
    [InlineData(5, true)]
    public void OnlyVersion5StoresTheKey(byte version, bool isRepeated)
    {
        using var q = new DefaultsShard(version);
        Assert.Equal(isRepeated, q.Enqueue(Row) == q.Enqueue(Row));
    }

    [Theory]
    [InlineData(ConflictChoice.Return, "0")]
    [InlineData(ConflictChoice.Replace, "1")]
    public void ARowThatMetAHolderHasNoSecondEffect(ConflictChoice choice, string payload)
    {
        using var q = new DefaultsShard();
        PlainJob row = Row with { Key = "k", OnConflict = choice };
        JobId holder = q.Enqueue(
            new()
            {
                Key = "k",
                Payload = "0",
                KeepMs = 0,
            }
        );
        q.Enqueue(row);
        Assert.Equal(payload, q.Drain());
        Assert.Equal(holder, q.Enqueue(row));
        q.Enqueue(new() { Key = "k", Payload = "2" });
        Assert.Equal(holder, q.Enqueue(row));
        Assert.Equal("2", q.Drain());
    }

    [Fact]
    public void ARepeatedRowDoesNotConflictAndARejectedOneStoresNoKey()
    {
        using var q = new DefaultsShard();
        PlainJob first = Row with { Key = "k", OnConflict = ConflictChoice.Reject };
        (PlainJob plain, PlainJob rival) = (
            Row with
            {
                DeduplicationKey = "2",
                Payload = "2",
            },
            first with
            {
                DeduplicationKey = "3",
            }
        );
        JobId holder = q.Enqueue(first);
        string result = q.Shard.Run(CommandType.Enqueue, Bodies.Enqueue("q", single: false, [first, plain, rival]));
        Assert.Equal($"  2 UniqueConflict {holder.Sequence}", Assert.Single(result.Split('\n')[1..]));
        q.Shard.Enqueue("q", first, plain, plain);
        Assert.Equal("1+2", q.Drain());
    }

    [Fact]
    public void AKeyBelongsToAQueuesNameForSevenDaysAndThenLeavesNothing()
    {
        using var q = new DefaultsShard();
        JobId first = q.Enqueue(Row);
        q.Run(CommandType.DeleteQueue, Bodies.DeleteQueue("q", force: true));
        q.Shard.Now += (7 * DefaultsShard.DayMs) - 1_000;
        Assert.Equal(first, q.Enqueue(Row));
        Assert.Equal(80, q.Shard.Store.Size.JobBytes);
        q.Wait(days: 1);
        Assert.Equal(0, q.Shard.Store.Size.JobBytes);
        Assert.NotEqual(q.Enqueue(Row), Assert.Single(q.Shard.Enqueue("other", Row)));
        Assert.Equal("1", q.Drain());
    }

    [Fact]
    public void AKeyOutlastsARestore()
    {
        using var q = new DefaultsShard();
        JobId first = q.Enqueue(Row);
        q.Shard.BeginRestored();
        Assert.Equal(first, q.Enqueue(Row));
    }

    [Fact]
    public void ARepetitionNeedsNoRoomButANewKeyDoes()
    {
        using var q = new DefaultsShard();
        q.Set("maxJobs", 2L);
        q.Enqueue(Row);
        PlainJob second = Row with { DeduplicationKey = "2", Key = "k" };
        q.Shard.Enqueue("q", Row, second);
        q.Run(CommandType.PutQuota, QuotaBodies.Put("q", maxBytes: 1));
        q.Enqueue(new() { Key = "k" });
        byte[] duplicate = Bodies.Enqueue("q", single: false, [second with { DeduplicationKey = "3" }]);
        Assert.Equal(ResultCode.ByteQuotaExceeded, q.Try(CommandType.Enqueue, duplicate));
        q.Run(CommandType.Settings, Bodies.Settings(new() { Shards = 1, StateHighWaterPages = 1 }));
        Assert.Equal(ResultCode.StateFull, q.Try(CommandType.Enqueue, duplicate));
        q.Shard.Enqueue("q", Row, second);
        Assert.Equal("1+1", q.Drain());
    }

    [Fact]
    public void TheJobsOfSuchABatchCannotDependOnEachOther()
    {
        using var q = new DefaultsShard();
        byte[] batch = Bodies.Enqueue("q", single: false, [Row, new() { DependsOn = [new() { EarlierJob = 0 }] }]);
        Assert.Equal(ResultCode.InvalidCommand, q.Try(CommandType.Enqueue, batch));
        Assert.Equal(ResultCode.InvalidCommand, q.Try(CommandType.Enqueue, Bodies.Enqueue("q", single: true, [Row])));
    }

    [Fact]
    [Trait("Category", "Long")]
    public void AKeyTakesAboutTheBytesThatItCountsAs()
    {
        const int Keys = 50_000;
        using var q = new DefaultsShard();
        q.Enqueue(new() { Key = "k" });
        long before = q.Shard.Store.Size.Pages;
        foreach (int[] batch in Enumerable.Range(0, Keys).Chunk(500))
            q.Shard.Enqueue("q", [.. batch.Select(i => Row with { Key = "k", DeduplicationKey = $"outbox:{i}" })]);
        Assert.InRange((q.Shard.Store.Size.Pages - before) * PageStore.PageSize / Keys, 70, 90);
    }
}
