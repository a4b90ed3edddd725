using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Storage.Tests;

/// <summary>
/// Crashes a scripted log workload (appends, hard states, overwrites, rotation, release, recycling and a restart) at every disk
/// operation, by process death or power loss. Recovery is also crashed at each of its operations. Everything that was reported as
/// persisted must survive, and no entry may appear that was never appended.
/// </summary>
public sealed class CrashEverywhereTests
{
    private const int StartOperations = 16; // slightly more disk operations than a startup performs

    private static readonly WalOptions Options = new()
    {
        SegmentBytes = 64 * 1024,
        ReserveSegments = 1,
        Shards = 2,
    };

    [Theory]
    [InlineData(CrashMode.ProcessDeath, CrashMode.ProcessDeath, true)]
    [InlineData(CrashMode.ProcessDeath, CrashMode.PowerLoss, true)]
    [InlineData(CrashMode.PowerLoss, CrashMode.PowerLoss, true)]
    [InlineData(CrashMode.PowerLoss, CrashMode.ProcessDeath, true)]
    [InlineData(CrashMode.ProcessDeath, CrashMode.PowerLoss, false)]
    [InlineData(CrashMode.PowerLoss, CrashMode.PowerLoss, false)]
    [Trait("Category", "Long")]
    public void ReportedWritesSurviveACrashAtAnyOperation(CrashMode first, CrashMode second, bool syncBeforeReply)
    {
        long operations = CountOperations(syncBeforeReply);
        Assert.InRange(operations, 60, 1000);
        for (long at = 1; at <= operations; at++)
        {
            for (ulong seed = 1; seed <= 2; seed++)
            {
                ScriptedWalWorkload workload = RunUntilCrash(seed, at, syncBeforeReply);
                workload.CrashAndCheck(first, $"crash at {at}, seed {seed}, {first}");
                workload.Continue();
                workload.CrashAndCheck(second, $"crash at {at}, seed {seed}, {first} then {second}");
            }
        }
    }

    [Theory]
    [InlineData(CrashMode.ProcessDeath, CrashMode.ProcessDeath)]
    [InlineData(CrashMode.ProcessDeath, CrashMode.PowerLoss)]
    [InlineData(CrashMode.PowerLoss, CrashMode.PowerLoss)]
    [InlineData(CrashMode.PowerLoss, CrashMode.ProcessDeath)]
    [Trait("Category", "Long")]
    public void RecoverySurvivesACrashAtAnyOperation(CrashMode first, CrashMode second)
    {
        long operations = CountOperations(syncBeforeReply: true);
        for (long at = 3; at <= operations; at += 7)
        {
            for (long during = 1; during <= 40; during++)
            {
                ScriptedWalWorkload workload = RunUntilCrash((ulong)(at + (during * 1000)), at, syncBeforeReply: true);
                bool crashed = workload.CrashDuringRecovery(first, during);
                workload.CrashAndCheck(second, $"crash at {at}, recovery at {during}, {first} then {second}");
                if (!crashed)
                    break;
            }
        }
    }

    [Fact]
    public void PowerLossAfterAFailedSyncLosesOnlyUnreportedWrites()
    {
        for (int nth = 1; nth <= 40; nth++)
        {
            var workload = new ScriptedWalWorkload(Options, (ulong)nth);
            workload.Begin();
            workload.Disk.FailNext(DiskOperation.DataSync, nth);
            DiskException? failure = null;
            try
            {
                workload.RunAll();
            }
            catch (DiskException thrown)
            {
                failure = thrown;
            }

            if (failure is null)
                continue;
            Assert.Equal(5, failure.Errno);

            // The process stops, but the page cache still contains data that never reached the medium.
            workload.CrashAndCheck(CrashMode.ProcessDeath, $"failed sync {nth}");
            workload.CrashAndCheck(CrashMode.PowerLoss, $"failed sync {nth}, then power loss");
        }
    }

    private static long CountOperations(bool syncBeforeReply)
    {
        var workload = new ScriptedWalWorkload(Options with { SyncBeforeReply = syncBeforeReply }, 1);
        workload.Begin();
        workload.RunAll();
        return workload.Disk.Operations;
    }

    private static ScriptedWalWorkload RunUntilCrash(ulong seed, long crashAt, bool syncBeforeReply)
    {
        var workload = new ScriptedWalWorkload(Options with { SyncBeforeReply = syncBeforeReply }, seed);
        workload.Disk.CrashAtOperation = crashAt;
        try
        {
            workload.Begin();
            workload.RunAll();
        }
        catch (SimulatedCrashException)
        {
            return workload;
        }

        Assert.Fail($"operation {crashAt} was never reached");
        return workload;
    }

    /// <summary>
    /// Startup is crashed twice, at every pair of disk operations: first by process death, which leaves its unsynced writes
    /// visible to the next startup, and then by power loss. The segment is large enough that a startup copies it entirely and
    /// replaces it with the copy.
    /// </summary>
    [Fact]
    [Trait("Category", "Long")]
    public void TwoConsecutiveCrashesDuringStartupLoseNothing()
    {
        for (int first = 1; first <= StartOperations; first++)
        {
            for (int second = 1; second <= StartOperations; second++)
            {
                var fixture = new WalFixture(new WalOptions { SegmentBytes = 256 * 1024 }, (ulong)((first * 100) + second));
                WriteAheadLog wal = fixture.Open();
                wal.Append(new ShardId(0), TestEntries.Range(0, 1, 1, 20));
                fixture.RunToMark();
                fixture.Disk.Crash(CrashMode.PowerLoss);
                CrashDuringOpen(fixture, first);
                fixture.Disk.Crash(CrashMode.ProcessDeath);
                CrashDuringOpen(fixture, second);
                wal = fixture.CrashAndOpen(CrashMode.PowerLoss);
                Assert.True(
                    TestEntries.ReadAll(wal, 0).Count == 20,
                    $"{TestEntries.ReadAll(wal, 0).Count} of 20 entries after operations {first} and {second}"
                );
            }
        }
    }

    private static void CrashDuringOpen(WalFixture fixture, int operation)
    {
        fixture.Disk.CrashAtOperation = fixture.Disk.Operations + operation;
        try
        {
            fixture.Open();
        }
        catch (SimulatedCrashException)
        {
            // The injected crash is expected, unless the startup finished before reaching that disk operation.
        }
        finally
        {
            fixture.Disk.CrashAtOperation = null;
        }
    }
}
