using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Tests;

/// <summary>Tests the check (P25) that the latest version of a job runs last, and what P4 allows for it.</summary>
public sealed class VersionCheckerTests
{
    private readonly HistoryBuilder _history = new();

    [Theory]
    [InlineData(UniqueUntil.Finished, "was dropped")]
    [InlineData(UniqueUntil.Window, null)]
    public void AVersionIsNotADuplicateOfARunningJob(UniqueUntil until, string? finding)
    {
        _history.Enqueue(1, (10, 11), 1, unique: "k", until: until);
        _history.Lease(1, (20, 21), 2, 1);
        _history.Enqueue(1, (30, 31), 3, unique: "k", created: false, onConflict: ConflictChoice.Replace);
        Expect(finding, VersionChecker.Check);
    }

    [Theory]
    [InlineData(4, null)]
    [InlineData(6, "in progress")]
    public void AVersionStartsAfterTheRunningJob(int ackIndex, string? finding)
    {
        ReplaceRunningJob();
        _history.Lease(2, (50, 51), 5, 2);
        _history.Ack(1, (ackIndex * 10, (ackIndex * 10) + 1), ackIndex, 1);
        Expect(finding, VersionChecker.Check);
    }

    [Theory]
    [InlineData(false, "after a later version")]
    [InlineData(true, null)]
    public void AnEarlierJobRunsAgainOnlyIfAnOperatorRetriesIt(bool isRetried, string? finding)
    {
        ReplaceRunningJob();
        _history.OnLease(OperationKind.Nack, 1, (40, 41), 4, 1);
        _history.Lease(2, (50, 51), 5, 2);
        if (isRetried)
            _history.OnLease(OperationKind.Retry, 1, (60, 61), 6, 0);
        _history.Lease(1, (70, 71), 7, 3);
        Expect(finding, VersionChecker.Check);
    }

    [Theory]
    [InlineData(OperationKind.Redrive, "a later version had succeeded")]
    [InlineData(OperationKind.Retry, null)]
    public void ARedriveSkipsAnOutdatedVersion(OperationKind revival, string? finding)
    {
        ReplaceRunningJob();
        _history.OnLease(OperationKind.Nack, 1, (40, 41), 4, 1, dead: true);
        _history.Lease(2, (50, 51), 5, 2);
        _history.Ack(2, (60, 61), 6, 2);
        _history.OnLease(revival, 1, (70, 71), 7, 0);
        _history.Lease(1, (80, 81), 8, 3);
        Expect(finding, VersionChecker.Check);
    }

    [Theory]
    [InlineData(true, ConflictChoice.Replace, null)]
    [InlineData(false, ConflictChoice.Replace, "holds the key")]
    [InlineData(true, ConflictChoice.Return, "holds the key")]
    public void OnlyAVersionTakesTheKeyAndOnlyFromALeasedJob(bool isLeased, ConflictChoice choice, string? finding)
    {
        _history.Enqueue(1, (10, 11), 1, unique: "k");
        if (isLeased)
            _history.Lease(1, (20, 21), 2, 1);
        _history.Enqueue(2, (30, 31), 3, unique: "k", onConflict: choice);
        Expect(finding, UniqueChecker.Check);
    }

    private void ReplaceRunningJob()
    {
        _history.Enqueue(1, (10, 11), 1, unique: "k", onConflict: ConflictChoice.Replace);
        _history.Lease(1, (20, 21), 2, 1);
        _history.Enqueue(2, (30, 31), 3, unique: "k", onConflict: ConflictChoice.Replace);
    }

    private void Expect(string? finding, Action<RunRecord> check)
    {
        RunRecord record = _history.Record(stamps: index => index * 10);
        if (finding is null)
            check(record);
        else
            Assert.Contains(
                finding,
                Assert.Throws<PropertyViolatedException>(() => check(record)).Message,
                StringComparison.Ordinal
            );
    }
}
