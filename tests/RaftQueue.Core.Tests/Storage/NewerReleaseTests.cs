using System.Buffers.Binary;
using System.Text;
using RaftQueue.Consensus;
using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Storage.Tests;

/// <summary>
/// Rewrites files as a newer release may, following docs/internals/formats.md, and opens them with this one as after a rollback.
/// </summary>
public sealed class NewerReleaseTests
{
    private const int HardStateCrcOffset = 40 + 20;
    private const int SegmentCrcOffset = 60;
    private static readonly ShardId Shard0 = new(0);
    private static readonly HardState Voted = new(new Term(5), new NodeId(2));
    private static readonly string[] HardStates = ["/node/hardstate-a", "/node/hardstate-b"];

    [Fact]
    public void UnknownKeysOfTheIdentityAreIgnored()
    {
        var disk = new FakeDisk();
        var configured = new NodeIdentity
        {
            ClusterId = "c",
            NodeId = new NodeId(3),
            Shards = 1,
            Durability = "quorum-fsync",
        };
        NodeIdentity first = NodeIdentityFile.Open(disk, "/node", configured, new SplitMix64(1));
        foreach (string path in new[] { "/node/identity", "/node/identity-copy" })
        {
            string text = Encoding.UTF8.GetString(disk.ReadAll(path)).Split("crc32c=")[0] + "zone=a=b\n";
            Write(disk, path, Encoding.UTF8.GetBytes($"{text}crc32c={Crc32C.Compute(Encoding.UTF8.GetBytes(text)):x8}\n"));
        }

        Assert.Equal(first with { BootCounter = 2 }, NodeIdentityFile.Open(disk, "/node", configured, new SplitMix64(2)));
    }

    [Fact]
    public void ReservedBytesAndFlagsOfTheHardStateAreIgnoredAndCleared()
    {
        WalFixture fixture = Written();
        ChangeHardStates(fixture, slot =>
        {
            slot[19] = 0x80;
            slot[24..40].Fill(0xff);
            slot[52..60].Fill(0xff);
        });
        AssertIntact(fixture);
        byte[] rewritten = fixture.Disk.ReadAll(HardStates[0]);
        Assert.Equal(new byte[4], new[] { rewritten[19], rewritten[24], rewritten[4096 + 19], rewritten[4096 + 52] });
    }

    [Fact]
    public void ReservedBytesOfASegmentHeaderAreIgnored()
    {
        WalFixture fixture = Written();
        Change(fixture, fixture.SegmentPath(1), 0, SegmentCrcOffset, header => header[36..SegmentCrcOffset].Fill(0xff));
        AssertIntact(fixture);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(24)]
    public void TheExtensionAndReservedBytesOfABatchAreIgnored(ushort extensionBytes)
    {
        WalFixture fixture = Written();
        byte[] segment = fixture.Disk.ReadAll(fixture.SegmentPath(1));
        int allRecords = 0;
        for (int at = SegmentHeader.Size; segment.AsSpan(at).StartsWith("RBQH"u8); at += WalFormat.BlockBytes)
        {
            Span<byte> batch = segment.AsSpan(at, WalFormat.BlockBytes);
            int end = BatchHeader.SizeOf(1, batch[6]);
            for (int record = BatchHeader.SizeOf(1, 0); record < end; record += BatchRecord.Size, allRecords++)
            {
                batch[record + 1] = 0xff;
                batch.Slice(record + 36, 4).Fill(0xff);
            }

            batch[end..^extensionBytes].CopyTo(batch[(end + extensionBytes)..]);
            batch.Slice(end, extensionBytes).Fill(0xff);
            BinaryPrimitives.WriteUInt16LittleEndian(batch[36..], extensionBytes);
            batch[38..40].Fill(0xff);
            uint crc = Crc32C.Append(Crc32C.Compute(batch[..44]), batch[48..(end + extensionBytes)]);
            BinaryPrimitives.WriteUInt32LittleEndian(batch[44..], crc);
        }

        Assert.NotEqual(0, allRecords);
        Write(fixture.Disk, fixture.SegmentPath(1), segment);
        AssertIntact(fixture);
    }

    [Theory]
    [InlineData("hard state")]
    [InlineData("segment")]
    public void AnIntactFileOfANewerFormatIsRejectedAndLeftUnchanged(string file)
    {
        WalFixture fixture = Written();
        if (file == "segment")
            Change(fixture, fixture.SegmentPath(1), 0, SegmentCrcOffset, header => header[7]++);
        else
            ChangeHardStates(fixture, slot => slot[7]++);
        string[] paths = [.. HardStates, fixture.SegmentPath(1)];
        byte[][] before = [.. paths.Select(fixture.Disk.ReadAll)];
        string message = Assert.Throws<UnsupportedFormatException>(() => fixture.CrashAndOpen(CrashMode.ProcessDeath)).Message;
        Assert.Contains("was written by a newer release", message, StringComparison.Ordinal);
        Assert.Contains(message, StorageCheck.Check(fixture.Disk, WalFixture.Directory, _ => { }).Problems);
        Assert.Equal(before, paths.Select(fixture.Disk.ReadAll));
    }

    private static WalFixture Written()
    {
        var fixture = new WalFixture();
        fixture.Open().SaveHardState(Shard0, Voted);
        fixture.Wal.Append(Shard0, TestEntries.Range(0, 1, 1, 3));
        fixture.RunToMark();
        return fixture;
    }

    /// <summary>Requires that the log has lost nothing, and that this release can continue it.</summary>
    private static void AssertIntact(WalFixture fixture)
    {
        for (int last = 3; last <= 4; last++)
        {
            WriteAheadLog wal = fixture.CrashAndOpen(CrashMode.PowerLoss);
            Assert.Null(wal.Recovered(Shard0).CorruptionReport);
            Assert.Equal(Voted, wal.Recovered(Shard0).HardState);
            Assert.Equal(
                TestEntries.Range(0, 1, 1, last).Select(entry => entry.Bytes.ToArray()),
                TestEntries.ReadAll(wal, 0).Select(entry => entry.Bytes.ToArray())
            );
            wal.Append(Shard0, TestEntries.Range(0, 1, last + 1, last + 1));
            fixture.RunToMark();
        }
    }

    private static void ChangeHardStates(WalFixture fixture, Action<Span<byte>> change)
    {
        foreach (string path in HardStates)
        {
            Change(fixture, path, 0, HardStateCrcOffset, change);
            Change(fixture, path, WalFormat.BlockBytes, HardStateCrcOffset, change);
        }
    }

    /// <summary>Changes a structure that ends in the checksum of its preceding bytes, and updates that checksum.</summary>
    private static void Change(WalFixture fixture, string path, int start, int crcOffset, Action<Span<byte>> change)
    {
        byte[] content = fixture.Disk.ReadAll(path);
        Span<byte> covered = content.AsSpan(start, crcOffset);
        change(covered);
        BinaryPrimitives.WriteUInt32LittleEndian(content.AsSpan(start + crcOffset), Crc32C.Compute(covered));
        Write(fixture.Disk, path, content);
    }

    private static void Write(FakeDisk disk, string path, byte[] content)
    {
        using IDiskFile file = disk.Open(path, create: false);
        file.WriteAt(0, content);
        file.DataSync();
    }
}
