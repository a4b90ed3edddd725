using RaftQueue.Checkers;
using RaftQueue.Pages;
using RaftQueue.Primitives;
using RaftQueue.Storage;
using RaftQueue.TestKit;

namespace RaftQueue.Simulation.Tests;

/// <summary>
/// Tests that the simulator tolerates a node's failure only if an injected disk error or corruption can have caused this kind of
/// failure.
/// </summary>
public sealed class DiskExcuseTests : IDisposable
{
    private static readonly DiskException SyncError = new("fdatasync", "/data/x", 5);

    private readonly SimulatedCluster _cluster = new(3, 1, seed: 65);

    public DiskExcuseTests()
    {
        var history = new History(() => _cluster.Clock.MonotonicMicroseconds, _cluster.AddToTimeline);
        _ = new FaultInjector(_cluster, new FaultSchedule([]), history, new DiskWatch(_cluster), shards: 1);
        _cluster.StartAll();
        _cluster.AwaitLeader();
        _cluster.AwaitSameState();
    }

    private SimulatedNode One => _cluster[1];

    public void Dispose() => _cluster.Dispose();

    [Fact]
    public void AnErrorExcusesOnlyTheProcessInWhichItOccurs()
    {
        Assert.False(MayFailWith(SyncError));
        One.Disk.FailNext(DiskOperation.DataSync);
        Assert.False(MayFailWith(SyncError), "the error is scheduled but has not occurred yet");
        _cluster.Enqueue(_cluster[2], "work", "1");
        _cluster.RunUntil(() => !One.IsRunning, "the error stops the node");
        Assert.True(One.HasFailed);

        _cluster.Start(One);
        Assert.False(One.HasFailed);
        Assert.False(MayFailWith(SyncError));
        _cluster.AwaitSameState();
    }

    [Fact]
    public void OnlyAFailedReadExcusesAMissingPage()
    {
        Assert.Throws<PropertyViolatedException>(ReportMissingPage);
        using IDiskFile file = One.Disk.Open("/data/hardstate-a", create: false);
        One.Disk.FailNext(DiskOperation.Allocate);
        Assert.Throws<DiskException>(() => file.Allocate(4096));
        Assert.Throws<PropertyViolatedException>(ReportMissingPage);
        One.Disk.FailNext(DiskOperation.Read);
        Assert.Throws<DiskException>(() => file.ReadAt(0, new byte[8]));
        ReportMissingPage();
        _cluster.Crash(One, CrashMode.ProcessDeath);
        _cluster.Start(One);
        Assert.Throws<PropertyViolatedException>(ReportMissingPage);
        One.CorruptedParts = CorruptedParts.Checkpoints;
        ReportMissingPage();
    }

    [Fact]
    public void CorruptionExcusesOnlyTheFailuresItCanCause()
    {
        One.CorruptedParts = CorruptedParts.Checkpoints;
        Assert.False(MayFailWith(SyncError));
        Assert.False(MayFailWith(new StorageCorruptedException("a log")));
        One.CorruptedParts = CorruptedParts.Log | CorruptedParts.HardState | CorruptedParts.Identity;
        Assert.False(MayFailWith(new CheckpointCorruptedException("a file", new CheckpointCorruption(null, null, "a page"))));
        Assert.True(MayFailWith(new InvalidOperationException("outside", new StorageCorruptedException("a log"))));
        Assert.False(One.IsRunning);
    }

    /// <summary>
    /// Reports that node 1 failed with this exception, and returns whether the simulator accepts the failure as the result of an
    /// injected fault. If so, the node is stopped.
    /// </summary>
    private bool MayFailWith(Exception exception) => _cluster.NodeFailed!(One, exception);

    private void ReportMissingPage() => _cluster.Network.PageMissing!(One.Id);
}
