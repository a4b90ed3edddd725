using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Simulation.Tests;

/// <summary>
/// Tests the fault model for the two copies of a node's hard state (term and vote). One copy may be corrupted in any way. The
/// second may be corrupted only if the node can then detect at startup that both are bad.
/// </summary>
public sealed class HardStateCorruptionTests : IDisposable
{
    private readonly SimulatedCluster _cluster = new(3, 1, seed: 67);
    private readonly CorruptionBudget _budget;
    private readonly StartChecker _checker;

    public HardStateCorruptionTests()
    {
        _budget = new CorruptionBudget(_cluster, shards: 1);
        var watch = new ClusterWatch(_cluster, 1, new Findings(_ => ""));
        _checker = new StartChecker(_budget, watch.Disks);
        _cluster.StartAll();
        SimulatedNode first = _cluster.AwaitLeader();
        _cluster.AwaitSameState();
        // Force a new term, so that the previous hard state differs from the current one.
        _cluster.Crash(first, CrashMode.ProcessDeath);
        _cluster.AwaitLeader();
        _cluster.Start(first);
        _cluster.AwaitSameState();
        _budget.Observe();
    }

    private SimulatedNode One => _cluster[1];

    private (int File, int Place) Newest =>
        (0, StoredCopies.GenerationAtSlot(One.Disk, 0, 0) > StoredCopies.GenerationAtSlot(One.Disk, 0, 1) ? 0 : 1);

    public void Dispose() => _cluster.Dispose();

    [Fact]
    public void OneCopyMayBeCorruptedInAnyWay()
    {
        var random = new SplitMix64(5);
        var ways = new HashSet<DiskCorruptionKind>();
        for (int turn = 0; turn < 60; turn++)
        {
            HardStateCorruption corruption = HardStateCorruption.Draw(One.Disk, random)!;
            Assert.Null(CorruptionBudget.RejectsHardState(One.Disk, corruption));
            corruption.Apply(One.Disk);
            _budget.RecordCorruption(One, CorruptedParts.HardState);
            ways.Add(corruption.Way);
            Assert.False(Restarts(), $"{corruption}");
        }

        Assert.Equal(Enum.GetValues<DiskCorruptionKind>().Length, ways.Count);
    }

    [Fact]
    public void IfOneCopyIsStaleTheOtherMustStayIntact()
    {
        (int _, int slot) = Newest;
        Corrupt(DiskCorruptionKind.Stale, (0, slot));
        foreach (DiskCorruptionKind way in Enum.GetValues<DiskCorruptionKind>())
            Assert.NotNull(CorruptionBudget.RejectsHardState(One.Disk, Corruption(way, (1, slot))));
        // Each hard state file has two slots, an older and a newer one. The simulator may still corrupt the older slot, because
        // the node does not load it.
        Assert.Null(CorruptionBudget.RejectsHardState(One.Disk, Corruption(DiskCorruptionKind.Stale, (0, 1 - slot))));
        Assert.False(Restarts());
    }

    [Fact]
    public void IfOneCopyIsInvalidCorruptingTheOtherIsDetected()
    {
        (int _, int slot) = Newest;
        Corrupt(DiskCorruptionKind.Flipped, (0, slot));
        Assert.NotNull(CorruptionBudget.RejectsHardState(One.Disk, Corruption(DiskCorruptionKind.Stale, (1, slot))));
        Corrupt(DiskCorruptionKind.Zeroed, (1, slot));
        Assert.True(Restarts());
    }

    [Fact]
    public void ANodeThatLoadsAnOlderHardStateIsDetected()
    {
        (int _, int slot) = Newest;
        Corrupt(DiskCorruptionKind.Stale, (0, slot));
        Corruption(DiskCorruptionKind.Stale, (1, slot)).Apply(One.Disk);
        var violated = Assert.Throws<Checkers.PropertyViolatedException>(() => Restarts());
        Assert.Contains("node 1 had sent term", violated.Message, StringComparison.Ordinal);
    }

    private static HardStateCorruption Corruption(DiskCorruptionKind way, (int File, int Place) copy) =>
        new(way, copy.File, copy.Place, 30, StoredCopies.HardStates[0]);

    private void Corrupt(DiskCorruptionKind way, (int File, int Place) copy)
    {
        Assert.Null(CorruptionBudget.RejectsHardState(One.Disk, Corruption(way, copy)));
        Corruption(way, copy).Apply(One.Disk);
        _budget.RecordCorruption(One, CorruptedParts.HardState);
    }

    /// <summary>Restarts the node and returns true if it has lost its hard state.</summary>
    private bool Restarts()
    {
        _cluster.Crash(One, CrashMode.ProcessDeath);
        _checker.BeforeStart(One);
        _cluster.Start(One);
        return _checker.CheckSuccess(One);
    }
}
