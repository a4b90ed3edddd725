using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Tests;

/// <summary>
/// Tests how the checkers account for purges and redrives when they have only the client history and not the Raft log.
/// </summary>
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
        HistoryBuilder history = new();
        history.Enqueue(2, (50, 60), 8);
        Operate(history, kind, 70, index);
        history.Final(1);
        Expect(holds, "P1", "lost", LossChecker.Check, history);
    }

    [Theory]
    [InlineData(OperationKind.Purge, 100, true)]
    [InlineData(OperationKind.Purge, 20, false)]
    [InlineData(OperationKind.DeleteQueue, 100, true)]
    [InlineData(OperationKind.DeleteQueue, 20, false)]
    public void P4APurgeOrADeletionReleasesTheKeysOfEarlierJobs(OperationKind kind, int atMs, bool holds)
    {
        HistoryBuilder history = new();
        history.Enqueue(2, (50, 60), 8, unique: "k");
        Operate(history, kind, atMs, atMs / 10);
        history.Enqueue(3, (200, 210), 20, unique: "k");
        Expect(holds, "P4", "holds the key", UniqueChecker.Check, history);
    }

    [Theory]
    [InlineData(OperationKind.Redrive, "q", true)]
    [InlineData(OperationKind.Redrive, "other", false)]
    [InlineData(OperationKind.Purge, "q", false)]
    public void P5ARedriveIgnoresTheDelayOfTheLastCall(OperationKind kind, string queue, bool holds)
    {
        HistoryBuilder history = new();
        history.Enqueue(2, (50, 60), 8);
        history.Lease(2, (70, 80), 9, 2);
        history.OnLease(OperationKind.Nack, 2, (90, 95), 10, 2, delayMs: 1_000);
        Operate(history, kind, 100, 11, queue);
        history.Lease(2, (200, 210), 12, 3);
        Expect(holds, "P5", "too early", record => EarlyChecker.Check(record), history);
    }

    [Theory]
    [InlineData(JobState.Dead, 10, true)]
    [InlineData(JobState.Dead, 12, false)]
    [InlineData(JobState.Cancelled, 10, false)]
    public void P8OnlyADeadJobIsRedriven(JobState finished, int index, bool holds)
    {
        HistoryBuilder history = new();
        history.Enqueue(2, (50, 60), 8);
        history.Read(2, (70, 80), 9, finished, 3);
        Operate(history, OperationKind.Redrive, 90, index);
        history.Read(2, (100, 110), 11, JobState.Ready, 4);
        Expect(holds, "P8", "became Ready", MonotoneChecker.Check, history);
    }

    private static void Operate(HistoryBuilder history, OperationKind kind, int atMs, int? index, string queue = "q") =>
        history.Add(
            new Operation
            {
                Id = history.Calls.Count + 1,
                Kind = kind,
                Shard = default,
                InvokedNs = (atMs * 1_000_000L) + 1,
                ReturnedNs = ((atMs + 5) * 1_000_000L) + 1,
                Queue = queue,
            },
            index
        );

    private static void Expect(bool holds, string property, string finding, Action<RunRecord> check, HistoryBuilder history)
    {
        if (holds)
        {
            check(history.Record());
            return;
        }

        var violated = Assert.Throws<PropertyViolatedException>(() => check(history.Record()));
        Assert.Equal(property, violated.Property);
        Assert.Contains(finding, violated.Message, StringComparison.Ordinal);
    }
}
