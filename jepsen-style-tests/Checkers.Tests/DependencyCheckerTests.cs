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
        Made made = OneAfterTheOther(runsAfterFailure);
        made.Lease(1, (30, 31), 3, 1);
        made.OnLease(end, 1, (40, 41), 4, 1);
        made.Lease(2, (50, 51), 5, 2);
        Judge(holds, "had not succeeded", made);
    }

    [Fact]
    public void P15AnAckThatComesLaterDoesNotCount()
    {
        Made made = OneAfterTheOther(runsAfterFailure: false);
        made.Lease(1, (30, 31), 3, 1);
        made.Lease(2, (40, 41), 4, 2);
        made.Ack(1, (50, 51), 5, 1);
        Judge(holds: false, "had not succeeded", made);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, true)]
    public void P15WhatIsLeasedLaterHadNotEndedUnlessItWasRetried(bool isRetried, bool holds)
    {
        Made made = OneAfterTheOther(runsAfterFailure: true);
        made.Lease(2, (30, 31), 3, 1);
        if (isRetried) made.OnLease(OperationKind.Retry, 1, (35, 36), 4, 0);
        made.Lease(1, (40, 41), 5, 2);
        Judge(holds, "had not ended", made);
    }

    [Fact]
    public void P15ARetryDoesNotFreeAJobFromItsDependencies()
    {
        Made made = OneAfterTheOther(runsAfterFailure: false);
        made.OnLease(OperationKind.Retry, 2, (30, 31), 4, 0);
        made.Lease(2, (50, 51), 6, 1);
        Judge(holds: false, "had not succeeded", made);
    }

    [Fact]
    public void P15ACopyDoesNotFreeAJobFromItsDependencies()
    {
        Made made = OneAfterTheOther(runsAfterFailure: false);
        made.Lease(3, (50, 51), 6, 1, payload: "p2", queue: "dead letters");
        Judge(holds: false, "is a copy", made);
    }

    [Theory]
    [InlineData(JobState.Dead, true)]
    [InlineData(JobState.Succeeded, false)]
    public void P15ARetriedJobWaitsOnlyForADependencyThatHasNotSucceeded(JobState dependency, bool holds)
    {
        Made made = OneAfterTheOther(runsAfterFailure: false);
        made.OnLease(OperationKind.Retry, 2, (30, 31), 4, 0);
        made.Final(1, (1, dependency, "p1"), (2, JobState.Blocked, "p2"));
        Judge(holds, "still waits", made);
    }

    [Theory]
    [InlineData(JobState.Succeeded, false)]
    [InlineData(JobState.Dead, false)]
    [InlineData(JobState.Leased, true)]
    public void P15NoJobWaitsForOthersThatHaveEnded(JobState other, bool holds)
    {
        Made made = OneAfterTheOther(runsAfterFailure: false);
        made.Final(1, (1, other, "p1"), (2, JobState.Blocked, "p2"));
        Judge(holds, "still waits", made);
    }

    private static Made OneAfterTheOther(bool runsAfterFailure)
    {
        Made made = new();
        made.Enqueue(1, (10, 11), 1);
        made.Enqueue(2, (20, 21), 2, after: 1, runsAfterFailure: runsAfterFailure);
        return made;
    }

    private static void Judge(bool holds, string says, Made made)
    {
        if (holds) DependencyChecker.Check(made.Record());
        else Assert.Contains(says, Assert.Throws<PropertyViolatedException>(() => DependencyChecker.Check(made.Record())).Message, StringComparison.Ordinal);
    }
}
