using RaftQueue.Consensus;
using RaftQueue.Primitives;

namespace RaftQueue.Storage.Tests;

/// <summary>Tests which entries the log keeps in its own cache and in the page cache.</summary>
public sealed class LogCacheTests
{
    private static readonly ShardId Shard = new(0);

    [Fact]
    public void OnlyWrittenEntriesAreEvictedAndAllStayReadable()
    {
        var fixture = new WalFixture(new WalOptions { SegmentBytes = 64 * 1024, CacheBytesPerShard = 4096 });
        WriteAheadLog wal = fixture.Open();
        var log = (ShardLog)wal.Log(Shard);
        IEnumerable<int> Cached() => Enumerable.Range(1, 5).Where(i => log.SlotAt(new LogIndex(i))!.Value.Entry is not null);
        wal.Append(Shard, TestEntries.Range(0, 1, 1, 3, 100));
        fixture.Run();
        wal.Append(Shard, TestEntries.Range(0, 1, 4, 5, 100));
        wal.Evict(Shard, new LogIndex(2));
        Assert.Equal([3, 4, 5], Cached());
        wal.Evict(Shard, new LogIndex(5));
        Assert.Equal([4, 5], Cached());
        Assert.Equal(5, log.Read(new LogIndex(1), new LogIndex(5), long.MaxValue, new List<LogEntry>()));
    }

    [Fact]
    public void EntriesThatALaggingFollowerWillReadGoThroughThePageCache()
    {
        var fixture = new WalFixture(new WalOptions { SegmentBytes = 256 * 1024, CacheBytesPerShard = 32 * 1024 });
        WriteAheadLog wal = fixture.Open();
        bool IsWrittenDirectly(long first, long last)
        {
            long before = fixture.Disk.DirectWrites;
            wal.Append(Shard, TestEntries.Range(0, 1, first, last, 1000));
            fixture.Run();
            return fixture.Disk.DirectWrites > before;
        }

        Assert.True(IsWrittenDirectly(1, 10));
        Assert.False(IsWrittenDirectly(11, 20));
        wal.Evict(Shard, new LogIndex(20));
        Assert.NotNull(((ShardLog)wal.Log(Shard)).SlotAt(new LogIndex(20))!.Value.Entry);
        Assert.True(IsWrittenDirectly(21, 30));
    }

    [Theory]
    [InlineData(true, 1)]
    [InlineData(false, 0)]
    public void OnlyALogThatSyncsEveryBatchUsesDirectWrites(bool syncBeforeReply, int directWrites)
    {
        var fixture = new WalFixture(new WalOptions { SegmentBytes = 64 * 1024, SyncBeforeReply = syncBeforeReply });
        fixture.Open().Append(Shard, TestEntries.Range(0, 1, 1, 3, 100));
        fixture.Run();
        Assert.Equal(directWrites, fixture.Disk.DirectWrites);
    }
}
