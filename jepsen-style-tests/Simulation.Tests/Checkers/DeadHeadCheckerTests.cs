namespace RaftQueue.Checkers.Tests;

/// <summary>Tests the checks (P7) of a group whose first job has died.</summary>
public sealed class DeadHeadCheckerTests
{
    private readonly HistoryBuilder _history = new();

    [Theory]
    [InlineData(true, false, "is held")]
    [InlineData(true, true, null)]
    [InlineData(false, false, null)]
    public void AHeldGroupWaitsForAnOperator(bool holds, bool isCancelled, string? finding)
    {
        KillFirstOfTwoJobs(holds);
        if (isCancelled)
            _history.OnLease(OperationKind.Cancel, 1, (60, 61), 6, 0);
        _history.Lease(2, (70, 71), 7, 2);
        Expect(finding);
    }

    [Theory]
    [InlineData(6, "ahead of the earlier job")]
    [InlineData(8, null)] // The later job had started.
    public void ARetriedJobReturnsToItsPlace(int retryIndex, string? finding)
    {
        KillFirstOfTwoJobs(holds: false);
        _history.OnLease(OperationKind.Retry, 1, (retryIndex * 10, (retryIndex * 10) + 1), retryIndex, 0);
        _history.Lease(2, (70, 71), 7, 2);
        _history.Lease(1, (90, 91), 9, 3);
        Expect(finding);
    }

    private void KillFirstOfTwoJobs(bool holds)
    {
        _history.OnLease(OperationKind.PutQueue, 0, (10, 11), 1, 0).SetsHold = holds;
        _history.Enqueue(1, (20, 21), 2, group: "g");
        _history.Enqueue(2, (30, 31), 3, group: "g");
        _history.Lease(1, (40, 41), 4, 1);
        _history.OnLease(OperationKind.Nack, 1, (50, 51), 5, 1, dead: true);
    }

    private void Expect(string? finding)
    {
        RunRecord record = _history.Record();
        if (finding is null)
            DeadHeadChecker.Check(record);
        else
            Assert.Contains(
                finding,
                Assert.Throws<PropertyViolatedException>(() => DeadHeadChecker.Check(record)).Message,
                StringComparison.Ordinal
            );
    }
}
