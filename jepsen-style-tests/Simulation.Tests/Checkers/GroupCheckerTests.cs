namespace RaftQueue.Checkers.Tests;

/// <summary>Tests the check (P7) that the jobs of a group run one at a time, in the order in which they became due.</summary>
public sealed class GroupCheckerTests
{
    [Theory]
    [InlineData(OperationKind.Ack, "g", false)]
    [InlineData(OperationKind.Ack, "other", true)]
    [InlineData(OperationKind.Extend, "g", false)]
    [InlineData(OperationKind.Release, "g", false)]
    public void P7TwoJobsOfAGroupAreNotLeasedConcurrently(OperationKind use, string group, bool holds)
    {
        HistoryBuilder history = TwoGroupedJobs(group);
        history.Lease(1, (30, 31), 3, 1);
        history.Lease(2, (40, 41), 4, 2);
        history.OnLease(use, 1, (50, 51), 5, 1);
        Expect(holds, "while another job", history);
    }

    [Theory]
    [InlineData(5, false)]
    [InlineData(100, true)]
    public void P7AnAckOfAJobThatMayHaveDiedProvesNothing(long leaseMs, bool isCutShort)
    {
        HistoryBuilder history = TwoGroupedJobs("g");
        history.Lease(1, (30, 31), 3, 1, leaseMs: leaseMs);
        if (isCutShort)
            history.OnLease(OperationKind.Extend, 1, (35, 36), 3, 1, expiresAtMs: 40);
        history.Lease(2, (40, 41), 4, 2);
        history.Ack(1, (50, 51), 5, 1);
        Expect(true, "", history);
    }

    [Theory]
    [InlineData(2, false)]
    [InlineData(1, true)] // the attempt number is 1 again, so the job may have become dead and been retried manually
    public void P7NothingStartsWhileAFailedJobWaits(int attempt, bool holds)
    {
        HistoryBuilder history = TwoGroupedJobs("g");
        history.Lease(1, (30, 31), 3, 1);
        history.OnLease(OperationKind.Nack, 1, (40, 41), 4, 1);
        history.Lease(2, (50, 51), 5, 2);
        history.Ack(2, (52, 53), 6, 2);
        history.Lease(1, (60, 61), 7, 3, attempt: attempt);
        Expect(holds, "while another job", history);
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(100, true)]
    public void P7TheFirstThatIsDueIsLeasedFirstUnlessOneWasPulledAhead(long pullAheadMs, bool holds)
    {
        HistoryBuilder history = TwoGroupedJobs("g");
        history.Lease(2, (30, 31), 3, 1, runAtMs: 20, pullAheadMs: pullAheadMs);
        history.Ack(2, (32, 33), 4, 1);
        history.Lease(1, (40, 41), 5, 2, runAtMs: 10);
        Expect(holds, "before", history);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void P7OnlyAReplacedJobKeepsItsPositionWithALaterDueTime(bool isReplaced)
    {
        HistoryBuilder history = TwoGroupedJobs("g");
        history.Enqueue(1, (25, 26), 3, created: false).Jobs[0].Replaced = isReplaced;
        history.Lease(1, (40, 41), 4, 1, runAtMs: 30);
        history.Ack(1, (42, 43), 5, 1);
        history.Lease(2, (60, 61), 6, 2, runAtMs: 20);
        Expect(isReplaced, "before", history);
    }

    [Theory]
    [InlineData(10, true)]
    [InlineData(25, false)]
    public void P7AFirstLeaseCountsEvenIfOnlyAReplayedResponseReportedIt(long runAtMs, bool holds)
    {
        HistoryBuilder history = TwoGroupedJobs("g");
        history.Lease(1, (30, 31), 3, 1, runAtMs: runAtMs).Replayed = true;
        if (holds)
        {
            history.OnLease(OperationKind.Release, 1, (32, 33), 4, 1);
            history.Lease(1, (50, 51), 5, 2, runAtMs: 45);
        }

        history.Ack(1, (52, 53), 6, holds ? 2 : 1);
        history.Lease(2, (70, 71), 7, 3, runAtMs: 20);
        Expect(holds, "before", history);
    }

    private static HistoryBuilder TwoGroupedJobs(string secondGroup)
    {
        HistoryBuilder history = new();
        history.Enqueue(1, (10, 11), 1, group: "g");
        history.Enqueue(2, (20, 21), 2, group: secondGroup);
        return history;
    }

    private static void Expect(bool holds, string finding, HistoryBuilder history)
    {
        RunRecord record = history.Record(stamps: index => index * 10);
        if (holds)
            GroupChecker.Check(record);
        else
            Assert.Contains(
                finding,
                Assert.Throws<PropertyViolatedException>(() => GroupChecker.Check(record)).Message,
                StringComparison.Ordinal
            );
    }
}
