using RaftQueue.Consensus;
using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Storage.Tests;

public sealed class HardStateTests
{
    private static readonly ShardId Shard0 = new(0);
    private static readonly HardState Voted = new(new Term(5), new NodeId(2));

    [Theory]
    [InlineData("hardstate-a")]
    [InlineData("hardstate-b")]
    public void OneCorruptCopyIsRepairedFromTheOther(string name)
    {
        for (int at = 0; at < 40; at++)
        {
            WalFixture fixture = Saved();
            fixture.Disk.FlipBit(Path.Combine(WalFixture.Directory, name), at, at % 8);
            Assert.Equal(Voted, fixture.CrashAndOpen(CrashMode.PowerLoss).Recovered(Shard0).HardState);

            // The term and vote are stored in two files. Recovery rewrote the corrupt one, so they must now survive corruption of
            // the other.
            string other = name == "hardstate-a" ? "hardstate-b" : "hardstate-a";
            fixture.Disk.FlipBit(Path.Combine(WalFixture.Directory, other), 30, 1);
            Assert.Equal(Voted, fixture.CrashAndOpen(CrashMode.PowerLoss).Recovered(Shard0).HardState);
        }
    }

    /// <summary>
    /// A hard state (term and vote) that was reported as persisted must survive, even if one of its two files has reverted to
    /// older content and the node crashes during the next write.
    /// </summary>
    [Theory]
    [InlineData("hardstate-a")]
    [InlineData("hardstate-b")]
    public void AStaleCopyAndACrashDuringTheNextWriteLoseNothing(string stale)
    {
        var next = new HardState(new Term(6), new NodeId(3));
        for (ulong seed = 1; seed <= 30; seed++)
        {
            for (int operation = 1; operation <= 5; operation++)
            {
                WalFixture fixture = Saved(seed);
                string path = Path.Combine(WalFixture.Directory, stale);
                fixture.Disk.MakeStale(path, 0, (int)fixture.Disk.LengthOf(path)!.Value);
                fixture.Disk.CrashAtOperation = fixture.Disk.Operations + operation;
                fixture.Wal.SaveHardState(Shard0, next);
                if (operation <= 4)
                    Assert.Throws<SimulatedCrashException>(fixture.Run);
                else
                    fixture.Run();
                bool wasReported = fixture.Listener.HardStates.Count > 1;
                HardState? found = fixture
                    .CrashAndOpen(seed % 2 == 0 ? CrashMode.PowerLoss : CrashMode.ProcessDeath)
                    .Recovered(Shard0)
                    .HardState;
                Assert.True(found == next || (found == Voted && !wasReported), $"seed {seed}, operation {operation}: {found}");
            }
        }
    }

    /// <summary>
    /// Each hard state file has two slots. If the same slot is corrupt in both files, the node must not fall back to the other
    /// slot, because it may hold an older term and vote.
    /// </summary>
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void TwoCorruptCopiesDisableVotingPermanently(int slot)
    {
        WalFixture fixture = Saved();
        fixture.Disk.FlipBit("/node/hardstate-a", (slot * 4096) + 30, 1);
        fixture.Disk.FlipBit("/node/hardstate-b", (slot * 4096) + 12, 1);
        WriteAheadLog wal = fixture.CrashAndOpen(CrashMode.PowerLoss);
        Assert.Null(wal.Recovered(Shard0).HardState);
        Assert.Contains("hard state", wal.Recovered(Shard0).CorruptionReport, StringComparison.Ordinal);
        wal.SaveHardState(Shard0, new HardState(new Term(9), NodeId.None));
        fixture.Run();
        Assert.Null(fixture.CrashAndOpen(CrashMode.ProcessDeath).Recovered(Shard0).HardState);
    }

    [Fact]
    public void DeletedCopiesWithAnExistingLogDisableVoting()
    {
        WalFixture fixture = Saved();
        fixture.Disk.Delete("/node/hardstate-a");
        fixture.Disk.Delete("/node/hardstate-b");
        Assert.Null(fixture.CrashAndOpen(CrashMode.ProcessDeath).Recovered(Shard0).HardState);
    }

    [Fact]
    public void BothCopiesAreSyncedBeforeTheStateIsReported()
    {
        WalFixture fixture = Saved();
        var order = new List<string>();
        fixture.Disk.OnOperation = (kind, path) => order.Add($"{kind} {Path.GetFileName(path)}");
        fixture.Wal.SaveHardState(Shard0, new HardState(new Term(6), NodeId.None));
        Assert.Single(fixture.Listener.HardStates);
        fixture.Run();
        Assert.Equal(["Write hardstate-a", "DataSync hardstate-a", "Write hardstate-b", "DataSync hardstate-b"], order);
        Assert.Equal(2, fixture.Listener.HardStates.Count);
    }

    [Fact]
    public void StatesQueuedTogetherAreWrittenOnceAndReportedInOrder()
    {
        WalFixture fixture = Saved();
        long syncs = fixture.Disk.CountOf(DiskOperation.DataSync);
        fixture.Wal.SaveHardState(Shard0, new HardState(new Term(6), NodeId.None));
        fixture.Wal.SaveHardState(Shard0, new HardState(new Term(6), new NodeId(3)));
        fixture.Run();
        Assert.Equal(syncs + 2, fixture.Disk.CountOf(DiskOperation.DataSync));
        Assert.Equal([NodeId.None, new NodeId(3)], fixture.Listener.HardStates.Skip(1).Select(call => call.State.Vote));
    }

    private static WalFixture Saved(ulong seed = 1)
    {
        var fixture = new WalFixture(seed: seed);
        fixture.Open().SaveHardState(Shard0, Voted);
        fixture.RunToMark();
        return fixture;
    }
}
