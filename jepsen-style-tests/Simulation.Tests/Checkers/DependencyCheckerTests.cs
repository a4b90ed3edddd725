using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Tests;

/// <summary>Tests for job dependencies. In each history, job 2 depends on job 1.</summary>
public sealed class DependencyCheckerTests
{
    [Theory]
    [InlineData(OperationKind.Ack, false, true)]
    [InlineData(OperationKind.Nack, false, false)]
    [InlineData(OperationKind.Nack, true, true)]
    public void P15AJobStartsWhenAllItDependsOnHaveSucceeded(OperationKind end, bool runsAfterFailure, bool holds)
    {
        HistoryBuilder history = DependentJobs(runsAfterFailure);
        history.Lease(1, (30, 31), 3, 1);
        history.OnLease(end, 1, (40, 41), 4, 1);
        history.Lease(2, (50, 51), 5, 2);
        Expect(holds, "had not succeeded", history);
    }

    [Fact]
    public void P15AnAckThatComesLaterDoesNotCount()
    {
        HistoryBuilder history = DependentJobs(runsAfterFailure: false);
        history.Lease(1, (30, 31), 3, 1);
        history.Lease(2, (40, 41), 4, 2);
        history.Ack(1, (50, 51), 5, 1);
        Expect(holds: false, "had not succeeded", history);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, true)]
    public void P15ADependencyThatIsLeasedLaterHadNotEndedUnlessItWasRetried(bool isRetried, bool holds)
    {
        HistoryBuilder history = DependentJobs(runsAfterFailure: true);
        history.Lease(2, (30, 31), 3, 1);
        if (isRetried)
            history.OnLease(OperationKind.Retry, 1, (35, 36), 4, 0);
        history.Lease(1, (40, 41), 5, 2);
        Expect(holds, "had not ended", history);
    }

    [Fact]
    public void P15ARetryDoesNotFreeAJobFromItsDependencies()
    {
        HistoryBuilder history = DependentJobs(runsAfterFailure: false);
        history.OnLease(OperationKind.Retry, 2, (30, 31), 4, 0);
        history.Lease(2, (50, 51), 6, 1);
        Expect(holds: false, "had not succeeded", history);
    }

    [Fact]
    public void P15ACopyDoesNotFreeAJobFromItsDependencies()
    {
        HistoryBuilder history = DependentJobs(runsAfterFailure: false);
        history.Lease(3, (50, 51), 6, 1, payload: "p2", queue: "dead letters");
        Expect(holds: false, "is a copy", history);
    }

    [Theory]
    [InlineData(JobState.Dead, true)]
    [InlineData(JobState.Succeeded, false)]
    public void P15ARetriedJobWaitsOnlyForADependencyThatHasNotSucceeded(JobState dependency, bool holds)
    {
        HistoryBuilder history = DependentJobs(runsAfterFailure: false);
        history.OnLease(OperationKind.Retry, 2, (30, 31), 4, 0);
        history.Final(1, (1, dependency, "p1"), (2, JobState.Blocked, "p2"));
        Expect(holds, "still waits", history);
    }

    [Theory]
    [InlineData(JobState.Succeeded, false)]
    [InlineData(JobState.Dead, false)]
    [InlineData(JobState.Leased, true)]
    public void P15NoJobWaitsForOthersThatHaveEnded(JobState other, bool holds)
    {
        HistoryBuilder history = DependentJobs(runsAfterFailure: false);
        history.Final(1, (1, other, "p1"), (2, JobState.Blocked, "p2"));
        Expect(holds, "still waits", history);
    }

    [Theory]
    [InlineData(JobState.Cancelled, true)]
    [InlineData(JobState.Dead, false)]
    public void P15ARetriedJobThatRunsAfterFailuresWaitsOnlyForACancelledDependency(JobState dependency, bool holds)
    {
        HistoryBuilder history = DependentJobs(runsAfterFailure: true);
        history.OnLease(OperationKind.Retry, 2, (30, 31), 4, 0);
        history.Final(1, (1, dependency, "p1"), (2, JobState.Blocked, "p2"));
        Expect(holds, "still waits", history);
    }

    private static HistoryBuilder DependentJobs(bool runsAfterFailure)
    {
        HistoryBuilder history = new();
        history.Enqueue(1, (10, 11), 1);
        history.Enqueue(2, (20, 21), 2, after: 1, runsAfterFailure: runsAfterFailure);
        return history;
    }

    private static void Expect(bool holds, string finding, HistoryBuilder history)
    {
        if (holds)
            DependencyChecker.Check(history.Record());
        else
            Assert.Contains(
                finding,
                Assert.Throws<PropertyViolatedException>(() => DependencyChecker.Check(history.Record())).Message,
                StringComparison.Ordinal
            );
    }
}
