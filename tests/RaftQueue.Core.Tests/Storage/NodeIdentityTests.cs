using System.Text;
using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Storage.Tests;

public sealed class NodeIdentityTests
{
    private static readonly NodeIdentity Configured = new()
    {
        ClusterId = "main",
        NodeId = new NodeId(3),
        Shards = 2,
        Durability = "quorum-fsync",
    };

    [Fact]
    public void TheIncarnationStaysAndTheBootCounterRises()
    {
        var disk = new FakeDisk();
        NodeIdentity first = Open(disk, 1);
        Assert.False(first.Incarnation.IsNone);
        Assert.Equal(1, first.BootCounter);
        for (int boot = 2; boot < 12; boot++)
        {
            disk.Crash(boot % 2 == 0 ? CrashMode.PowerLoss : CrashMode.ProcessDeath);
            NodeIdentity next = Open(disk, (ulong)boot);
            Assert.Equal(first with { BootCounter = boot }, next);
        }
    }

    [Fact]
    public void ACrashAtAnyOperationNeverRepeatsABootCounterOrLosesAVote()
    {
        for (long at = 1; at < 60; at++)
        {
            foreach (CrashMode mode in new[] { CrashMode.ProcessDeath, CrashMode.PowerLoss })
            {
                var disk = new FakeDisk((ulong)at);
                long seen = 0;
                Incarnation incarnation = default;
                disk.CrashAtOperation = at;
                try
                {
                    for (int boot = 0; boot < 4; boot++)
                    {
                        NodeIdentity identity = Open(disk, 9);
                        Assert.True(identity.BootCounter > seen);
                        seen = identity.BootCounter;
                        incarnation = identity.Incarnation;
                    }
                }
                catch (SimulatedCrashException)
                {
                    disk.Crash(mode);
                }

                disk.CrashAtOperation = null;
                NodeIdentity after = Open(disk, 9);
                Assert.True(after.BootCounter > seen, $"crash at {at}, {mode}");
                if (seen > 0)
                    Assert.Equal(incarnation, after.Incarnation);
                using var wal = WriteAheadLog.Open(
                    disk,
                    new FakeClock(),
                    "/node",
                    new WalOptions { SegmentBytes = 65536, Shards = 2 }
                );
                Assert.NotNull(wal.Recovered(new ShardId(1)).HardState);
            }
        }
    }

    [Fact]
    public void AnotherNodesDirectoryIsRejectedWithTheMismatchedSetting()
    {
        var disk = new FakeDisk();
        Open(disk, 1);
        Assert.Contains("ClusterId", MismatchMessage(disk, Configured with { ClusterId = "other" }), StringComparison.Ordinal);
        Assert.Contains("NodeId", MismatchMessage(disk, Configured with { NodeId = new NodeId(1) }), StringComparison.Ordinal);
        Assert.Contains("Shards", MismatchMessage(disk, Configured with { Shards = 1 }), StringComparison.Ordinal);
        NodeIdentity changed = NodeIdentityFile.Open(
            disk,
            "/node",
            Configured with
            {
                Durability = "quorum-memory",
            },
            new SplitMix64(1)
        );
        Assert.Equal("quorum-memory", changed.Durability);
    }

    [Fact]
    public void EveryFlippedBitIsDetected()
    {
        var disk = new FakeDisk();
        Open(disk, 1);
        byte[] content = disk.ReadAll("/node/identity");
        int text = content.AsSpan().LastIndexOf("crc32c="u8) + 20;
        foreach (int offset in Enumerable.Range(0, text).Append(content.Length - 1))
        {
            for (int bit = 0; bit < 8; bit++)
            {
                Flip(offset, bit);
                Assert.Throws<StorageCorruptedException>(() => Open(disk, 1));
                Flip(offset, bit);
            }
        }

        Assert.Equal(2, Open(disk, 1).BootCounter);

        void Flip(int offset, int bit)
        {
            disk.FlipBit("/node/identity", offset, bit);
            disk.FlipBit("/node/identity-copy", offset, bit);
        }
    }

    [Theory]
    [InlineData("/node/identity")]
    [InlineData("/node/identity-copy")]
    public void ACorruptCopyIsRepairedFromTheIntactOneAndNeverTheReverse(string bad)
    {
        string good = bad == "/node/identity" ? "/node/identity-copy" : "/node/identity";
        for (long at = 0; at < 6; at++)
        {
            var disk = new FakeDisk((ulong)at + 1);
            Incarnation incarnation = Open(disk, 1).Incarnation;
            disk.FlipBit(bad, 40, 2);
            disk.CrashAtOperation = disk.Operations + 1 + at;
            try
            {
                Open(disk, 1);
            }
            catch (SimulatedCrashException)
            {
                disk.Crash(CrashMode.PowerLoss);
            }

            disk.CrashAtOperation = null;
            Assert.Equal(incarnation, Open(disk, 1).Incarnation);
            Assert.Equal(disk.ReadAll(good), disk.ReadAll(bad));
        }
    }

    [Fact]
    public void FilesOfAnotherFormatAreNotMistakenForCorruptOnes()
    {
        FakeDisk disk = DiskWithFormat("directory-99");
        Assert.Contains("'raftqueue-directory-99'", MismatchMessage(disk, Configured), StringComparison.Ordinal);
        CheckReport report = StorageCheck.Check(disk, "/node", _ => { });
        Assert.Contains("'raftqueue-directory-99'", Assert.Single(report.Problems), StringComparison.Ordinal);
        Assert.Empty(report.Logs);
    }

    [Fact]
    public void ReopeningADirectoryNeedsNoFreeSpace()
    {
        var disk = new FakeDisk();
        Open(disk, 1);
        disk.CapacityBytes = 0;
        for (int boot = 2; boot < 8; boot++)
        {
            disk.Crash(boot % 2 == 0 ? CrashMode.PowerLoss : CrashMode.ProcessDeath);
            Assert.Equal(boot, Open(disk, (ulong)boot).BootCounter);
        }
    }

    [Fact]
    public void ALogWithoutItsIdentityIsRejected()
    {
        var disk = new FakeDisk();
        Open(disk, 1);
        WriteAheadLog.Open(disk, new FakeClock(), "/node", new WalOptions { SegmentBytes = 65536, Shards = 2 }).Dispose();
        disk.Delete("/node/identity");
        disk.Delete("/node/identity-copy");
        Assert.Throws<StorageCorruptedException>(() => Open(disk, 1));
    }

    [Fact]
    public void AWipedHardStateWithAnExistingIdentityDisablesVoting()
    {
        var disk = new FakeDisk();
        Open(disk, 1);
        disk.Delete("/node/hardstate-a");
        disk.Delete("/node/hardstate-b");
        using var wal = WriteAheadLog.Open(disk, new FakeClock(), "/node", new WalOptions { SegmentBytes = 65536, Shards = 2 });
        Assert.Null(wal.Recovered(new ShardId(0)).HardState);
    }

    private static NodeIdentity Open(FakeDisk disk, ulong seed) =>
        NodeIdentityFile.Open(disk, "/node", Configured, new SplitMix64(seed));

    private static string MismatchMessage(FakeDisk disk, NodeIdentity configured) =>
        Assert
            .Throws<NodeIdentityMismatchException>(() => NodeIdentityFile.Open(disk, "/node", configured, new SplitMix64(1)))
            .Message;

    private static FakeDisk DiskWithFormat(string format)
    {
        var disk = new FakeDisk();
        Open(disk, 1);
        foreach (string name in new[] { "identity", "identity-copy" })
        {
            using IDiskFile file = disk.Open($"/node/{name}", create: false);
            string text = Encoding.UTF8.GetString(disk.ReadAll($"/node/{name}"));
            text = text[..text.IndexOf("crc32c=", StringComparison.Ordinal)]
                .Replace("directory-14", format, StringComparison.Ordinal);
            file.WriteAt(0, Encoding.UTF8.GetBytes($"{text}crc32c={Crc32C.Compute(Encoding.UTF8.GetBytes(text)):x8}\n"));
        }

        return disk;
    }
}
