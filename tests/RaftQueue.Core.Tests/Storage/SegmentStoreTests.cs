using RaftQueue.TestKit;

namespace RaftQueue.Storage.Tests;

public sealed class SegmentStoreTests
{
    /// <summary>Readers access a segment without a lock, concurrently with trimming by the log loop.</summary>
    [Fact]
    public void ASegmentIsNotRecycledWhileItIsBeingRead()
    {
        var disk = new FakeDisk();
        disk.CreateDirectory("/wal");
        using var store = new SegmentStore(disk, "/wal", new WalOptions { SegmentBytes = 64 * 1024 });
        Assert.True(store.TryActivate(1, 0));
        Assert.True(store.TryActivate(2, 0));
        Segment? one = store.TryAcquire(1);
        Segment? again = store.TryAcquire(1);
        Assert.NotNull(one);
        store.TrimBefore(2);
        Assert.True(disk.FileExists(store.PathOf(1)));
        store.Return(one);
        store.TrimBefore(2);
        Assert.True(disk.FileExists(store.PathOf(1)));
        store.Return(again!);
        store.TrimBefore(2);
        Assert.False(disk.FileExists(store.PathOf(1)));
        Assert.Null(store.TryAcquire(1));
    }
}
