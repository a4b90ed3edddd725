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
        var fixture = new WalFixture();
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
