namespace RaftQueue.Checkers.Tests;

/// <summary>"Jobs of one group run one at a time, in the order in which they became due."</summary>
public sealed class GroupCheckerTests
{
    [Theory]
    [InlineData(OperationKind.Ack, "g", false)]
    [InlineData(OperationKind.Ack, "other", true)]
    [InlineData(OperationKind.Extend, "g", false)]
    [InlineData(OperationKind.Release, "g", false)]
    public void P7TwoJobsOfAGroupAreNotLeasedAtATime(OperationKind use, string group, bool holds)
    {
        Made made = OfOneGroup(group);
        made.Lease(1, (30, 31), 3, 1);
        made.Lease(2, (40, 41), 4, 2);
        made.OnLease(use, 1, (50, 51), 5, 1);
        Judge(holds, "while another job", made);
    }

    [Theory]
    [InlineData(5, false)]
    [InlineData(100, true)]
    public void P7AnAckOfAJobThatMayHaveDiedTellsNothing(long leaseMs, bool isCutShort)
    {
        Made made = OfOneGroup("g");
        made.Lease(1, (30, 31), 3, 1, leaseMs: leaseMs);
        if (isCutShort) made.OnLease(OperationKind.Extend, 1, (35, 36), 3, 1, expiresAtMs: 40);
        made.Lease(2, (40, 41), 4, 2);
        made.Ack(1, (50, 51), 5, 1);
        Judge(true, "", made);
    }

    [Theory]
    [InlineData(2, false)]
    [InlineData(1, true)] // it may have been retried manually
    public void P7NothingStartsWhileAFailedJobWaits(int attempt, bool holds)
    {
        Made made = OfOneGroup("g");
        made.Lease(1, (30, 31), 3, 1);
        made.OnLease(OperationKind.Nack, 1, (40, 41), 4, 1);
        made.Lease(2, (50, 51), 5, 2);
        made.Ack(2, (52, 53), 6, 2);
        made.Lease(1, (60, 61), 7, 3, attempt: attempt);
        Judge(holds, "while another job", made);
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(100, true)]
    public void P7TheFirstThatIsDueIsLeasedFirstUnlessOneWasPulledAhead(long pullAheadMs, bool holds)
    {
        Made made = OfOneGroup("g");
        made.Lease(2, (30, 31), 3, 1, runAtMs: 20, pullAheadMs: pullAheadMs);
        made.Ack(2, (32, 33), 4, 1);
        made.Lease(1, (40, 41), 5, 2, runAtMs: 10);
        Judge(holds, "before", made);
    }

    private static Made OfOneGroup(string ofTheSecond)
    {
        Made made = new();
        made.Enqueue(1, (10, 11), 1, group: "g");
        made.Enqueue(2, (20, 21), 2, group: ofTheSecond);
        return made;
    }

    private static void Judge(bool holds, string says, Made made)
    {
        RunRecord record = made.Record(stamps: index => index * 10);
        if (holds) GroupChecker.Check(record);
        else Assert.Contains(says, Assert.Throws<PropertyViolatedException>(() => GroupChecker.Check(record)).Message, StringComparison.Ordinal);
    }
}
