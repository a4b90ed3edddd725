using RaftQueue.Checkers;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.TestKit;

namespace RaftQueue.Simulation.Tests;

/// <summary>
/// A node may fail to start, lose its hard state or report corruption only if its disk justifies it. Otherwise the checker
/// reports a violation.
/// </summary>
public sealed class StartupCheckerTests : IDisposable
{
    private const string Checkpoint = "/data/shard-0/checkpoint";
    private const int BlockBytes = 4096;

    private readonly SimulatedCluster _cluster = new(3, 1, seed: 66);
    private readonly CorruptionBudget _budget;
    private readonly StartChecker _checker;

    public StartupCheckerTests()
    {
        _budget = new CorruptionBudget(_cluster, shards: 1);
        _checker = new StartChecker(_budget, new DiskWatch(_cluster));
        _cluster.StartAll();
        for (int i = 0; i < 5; i++)
            _cluster.Enqueue(_cluster.AwaitLeader(), "work", $"{i}");
        _cluster.AwaitSameState();
        _budget.Observe();
        _cluster.Crash(One, CrashMode.ProcessDeath);
    }

    private SimulatedNode One => _cluster[1];

    public void Dispose() => _cluster.Dispose();

    [Fact]
    public void OneCopyOfEachIsEnough()
    {
        Flip("/data/identity", CorruptedParts.Identity);
        Flip("/data/hardstate-b", CorruptedParts.HardState);
        Assert.False(Starts());
        Assert.Equal(CorruptedParts.None, StoredCopies.CorruptionOn(One.Disk));
        Assert.Equal((1, 1, 0), (_checker.Checked, _checker.Corrupted, _checker.Unchecked));
    }

    [Fact]
    public void ANodeWithoutAnIdentityDoesNotStart()
    {
        Flip("/data/identity", CorruptedParts.Identity);
        Flip("/data/identity-copy", CorruptedParts.Identity);
        _checker.BeforeStart(One);
        Exception fails = Assert.Throws<NodeStartException>(() => _cluster.Start(One));
        Assert.True(_checker.CheckFailure(One, fails, mayCrash: false));
        Assert.Equal(["both copies of the identity corrupted"], _checker.Failed.Keys);
    }

    [Fact]
    public void NoOtherCorruptionExcusesAFailedStart()
    {
        Flip("/data/identity", CorruptedParts.Identity);
        Flip("/data/hardstate-a", CorruptedParts.HardState);
        Flip(Segment(), CorruptedParts.Log);
        _checker.BeforeStart(One);
        One.BeginLife();
        var fails = new NodeStartException("no", new Storage.StorageCorruptedException("a log"));
        AssertViolation(() => _checker.CheckFailure(One, fails, mayCrash: true), "failed to start, and its disk gives no reason");
        AssertViolation(
            () =>
                _checker.CheckFailure(
                    One,
                    new NodeStartException("no", new DiskException("write", "/data/x", 5)),
                    mayCrash: true
                ),
            "gives no reason"
        );
    }

    [Fact]
    public void HardStateMayBeLostOnlyIfBothCopiesAreCorrupt()
    {
        Flip("/data/hardstate-a", CorruptedParts.HardState);
        Flip("/data/hardstate-b", CorruptedParts.HardState);
        Assert.True(Starts());
        // Restart the node without letting the checker inspect its disk first. The checker then does not know that both copies of
        // the term and vote were corrupt, and must report their loss.
        _cluster.Crash(One, CrashMode.ProcessDeath);
        _checker.BeforeStart(_cluster[2]);
        _cluster.Start(One);
        AssertViolation(() => _checker.CheckSuccess(One), "lost its term and vote although a copy was intact");
    }

    [Fact]
    public void ReportingCorruptionThatWasNotInjectedIsAViolation()
    {
        // Write as a node would, so that the simulator records no corruption.
        using (IDiskFile file = One.Disk.Open(Segment(), create: false))
            file.WriteAt(4_096, new byte[4_096]);
        AssertViolation(() => Starts(), "reports a corrupted log although no fault was injected");
    }

    /// <summary>
    /// A node may report the same corrupt checkpoint at two consecutive starts, because a power loss can undo its deletion of the
    /// file.
    /// </summary>
    [Fact]
    public void ACorruptCheckpointMayBeFoundAgain()
    {
        _cluster.Start(One);
        _cluster.AwaitSameState();
        _cluster.AwaitLeader().Node!.Parts.Replica.Post(new ForceCheckpointPosition(new ShardId(0)));
        _cluster.RunUntil(() => One.Node!.Status().Shards[0].Checkpoint.Index != LogIndex.Zero, "a checkpoint is written");
        _cluster.Crash(One, CrashMode.ProcessDeath);
        for (long block = 2; block * BlockBytes < One.Disk.UsedLengthOf(Checkpoint); block++)
            One.Disk.FlipBit(Checkpoint, (block * BlockBytes) + 30, 1);
        _budget.RecordCorruption(One, CorruptedParts.Checkpoints);
        byte[] before = One.Disk.ReadAll(Checkpoint);
        Starts();
        Assert.Contains(One.Node!.Parts.Files[new ShardId(0)].Corruptions, corruption => corruption.CheckpointIndex is not null);
        _cluster.Crash(One, CrashMode.ProcessDeath);
        using (IDiskFile file = One.Disk.Open(Checkpoint, create: false))
            file.WriteAt(0, before);
        _checker.BeforeStart(One);
        _cluster.Start(One);
        One.CorruptedParts = CorruptedParts.None; // no corruption was injected since the last start
        AssertViolation(
            () => new StartChecker(_budget, new DiskWatch(_cluster)).CheckSuccess(One),
            "has a corrupted checkpoint although no fault was injected"
        );
        Assert.False(_checker.CheckSuccess(One));
    }

    private bool Starts()
    {
        _checker.BeforeStart(One);
        _cluster.Start(One);
        return _checker.CheckSuccess(One);
    }

    private string Segment() =>
        $"/data/wal/{One.Disk.ListFiles("/data/wal").First(name => name.EndsWith(".seg", StringComparison.Ordinal))}";

    private void Flip(string path, CorruptedParts part)
    {
        One.Disk.FlipBit(path, 30, 1);
        _budget.RecordCorruption(One, part);
    }

    private static void AssertViolation(Action act, string expected)
    {
        var violated = Assert.Throws<PropertyViolatedException>(act);
        Assert.Equal("P10", violated.Property);
        Assert.Contains(expected, violated.Message, StringComparison.Ordinal);
    }
}
