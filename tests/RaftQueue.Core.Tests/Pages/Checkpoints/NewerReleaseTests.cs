using System.Buffers.Binary;
using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Pages.Tests;

/// <summary>Rewrites files as a newer release may, and opens them with this one as after a rollback.</summary>
public sealed class NewerReleaseTests
{
    [Fact]
    public void ReservedBytesOfASuperblockAreIgnored()
    {
        CheckpointWorld world = WithChangedSuperblock(block =>
        {
            block[14..16].Fill(0xff);
            block[3924..].Fill(0xff);
        });
        using CheckpointFile file = CheckpointFile.OpenOrCreate(world.Disk, CheckpointWorld.Path, world.Options);
        Assert.Empty(file.Corruptions);
        using PageStore store = file.Load(new PageStoreOptions());
        world.ByIndex[1].AssertHeldBy(store);
    }

    [Fact]
    public void AnIntactSuperblockOfANewerFormatIsRejectedAndLeftUnchanged()
    {
        CheckpointWorld world = WithChangedSuperblock(block => block[8]++);
        byte[] before = world.Disk.ReadAll(CheckpointWorld.Path);
        Assert.Throws<UnsupportedFormatException>(() =>
            CheckpointFile.OpenOrCreate(world.Disk, CheckpointWorld.Path, world.Options)
        );
        Assert.Equal(before, world.Disk.ReadAll(CheckpointWorld.Path));
    }

    [Fact]
    public void ReservedBytesOfAFetchMarkerAreIgnoredAndCleared()
    {
        const string Path = "/data/marker";
        var disk = new FakeDisk();
        disk.CreateDirectory("/data");
        byte[] content = [7, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff, 0xff, 0xff, 0, 0, 0, 0];
        BinaryPrimitives.WriteUInt32LittleEndian(content.AsSpan(12), Crc32C.Compute(content.AsSpan(0, 12)));
        using (IDiskFile file = disk.Open(Path, create: true))
            file.WriteAt(0, content);
        var marker = new FetchMarker(disk, Path);
        Assert.True(marker.TryRead(out long pages, out _));
        Assert.Equal(7, pages);
        marker.Set(8);
        Assert.Equal(new byte[4], disk.ReadAll(Path)[8..12]);
    }

    private static CheckpointWorld WithChangedSuperblock(Action<Span<byte>> change)
    {
        var world = new CheckpointWorld(4);
        world.Checkpoint();
        byte[] block = world.Disk.ReadAll(CheckpointWorld.Path)[..PageStore.PageSize];
        change(block.AsSpan(..^4));
        BinaryPrimitives.WriteUInt32LittleEndian(block.AsSpan(^4), Crc32C.Compute(block.AsSpan(..^4)));
        using IDiskFile file = world.Disk.Open(CheckpointWorld.Path, create: false);
        file.WriteAt(0, block);
        return world;
    }
}
