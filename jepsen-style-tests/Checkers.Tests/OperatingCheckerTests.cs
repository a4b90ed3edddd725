using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Tests;

/// <summary>Tests how the checkers account for purges and redrives when no log is available.</summary>
public sealed class OperatingCheckerTests
{
    [Theory]
    [InlineData(OperationKind.Purge, 9, true)]
    [InlineData(OperationKind.Purge, null, true)]
    [InlineData(OperationKind.Purge, 7, false)]
    [InlineData(OperationKind.DeleteQueue, 9, true)]
    [InlineData(OperationKind.Redrive, 9, false)]
    public void P1AJobIsLostUnlessAPurgeCameAfterIt(OperationKind kind, int? index, bool holds)
    {
        Made made = new();
        made.Enqueue(2, (50, 60), 8);
        Operate(made, kind, 70, index);
        made.Final(1);
        Judge(holds, "P1", "lost", LossChecker.Check, made);
    }

    [Theory]
    [InlineData(OperationKind.Purge, 100, true)]
    [InlineData(OperationKind.Purge, 20, false)]
    [InlineData(OperationKind.DeleteQueue, 100, true)]
    [InlineData(OperationKind.DeleteQueue, 20, false)]
    public void P4APurgeOrADeletionEndsTheHoldsOfTheJobsBeforeIt(OperationKind kind, int atMs, bool holds)
    {
        Made made = new();
        made.Enqueue(2, (50, 60), 8, unique: "k");
        Operate(made, kind, atMs, atMs / 10);
        made.Enqueue(3, (200, 210), 20, unique: "k");
        Judge(holds, "P4", "holds the key", UniqueChecker.Check, made);
    }

    [Theory]
    [InlineData(OperationKind.Redrive, "q", true)]
    [InlineData(OperationKind.Redrive, "other", false)]
    [InlineData(OperationKind.Purge, "q", false)]
    public void P5ARedriveDoesNotWaitForWhatTheLastCallSaid(OperationKind kind, string queue, bool holds)
    {
        Made made = new();
        made.Enqueue(2, (50, 60), 8);
        made.Lease(2, (70, 80), 9, 2);
        made.OnLease(OperationKind.Nack, 2, (90, 95), 10, 2, delayMs: 1_000);
        Operate(made, kind, 100, 11, queue);
        made.Lease(2, (200, 210), 12, 3);
        Judge(holds, "P5", "too early", record => EarlyChecker.Check(record), made);
    }

    [Theory]
    [InlineData(JobState.Dead, 10, true)]
    [InlineData(JobState.Dead, 12, false)]
    [InlineData(JobState.Cancelled, 10, false)]
    public void P8OnlyADeadJobIsRedriven(JobState finished, int index, bool holds)
    {
        Made made = new();
        made.Enqueue(2, (50, 60), 8);
        made.Read(2, (70, 80), 9, finished, 3);
        Operate(made, OperationKind.Redrive, 90, index);
        made.Read(2, (100, 110), 11, JobState.Ready, 4);
        Judge(holds, "P8", "became Ready", MonotoneChecker.Check, made);
    }

    private static void Operate(Made made, OperationKind kind, int atMs, int? index, string queue = "q") => made.Add(
        new Operation
        {
            Id = made.Calls.Count + 1,
            Kind = kind,
            Shard = default,
            InvokedNs = (atMs * 1_000_000L) + 1,
            ReturnedNs = ((atMs + 5) * 1_000_000L) + 1,
            Queue = queue,
        },
        index);

    private static void Judge(bool holds, string property, string says, Action<RunRecord> check, Made made)
    {
        if (holds)
        {
            check(made.Record());
            return;
        }

        var violated = Assert.Throws<PropertyViolatedException>(() => check(made.Record()));
        Assert.Equal(property, violated.Property);
        Assert.Contains(says, violated.Message, StringComparison.Ordinal);
    }
}
