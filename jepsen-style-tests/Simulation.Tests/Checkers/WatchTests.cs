using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Tests;

/// <summary>
/// Tests the group and unique key rules that <c>GroupWatch</c>, <c>FairnessWatch</c> and <c>UniqueWatch</c> check for every
/// job while a log is replayed.
/// </summary>
public sealed class WatchTests
{
    private const long NowMs = 100;

    private readonly ModelQueue _queue = new() { Name = "q" };

    [Theory]
    [InlineData(10, 0, 0, false)] // the other job is due earlier
    [InlineData(30, 0, 0, true)] // the other job is due later
    [InlineData(10, 0, 1, true)] // the other job is not due while it waits for a dependency
    [InlineData(500, 1, 0, false)] // the other job failed and is waiting for its retry
    public void AJobStartsOnlyIfNoJobOfItsGroupIsAhead(long otherRunAtMs, int otherAttempt, int otherDependencies, bool mayStart)
    {
        var other = new ModelJob
        {
            Queue = _queue,
            RunAt = otherRunAtMs,
            Attempt = otherAttempt,
            AwaitsDependencies = otherDependencies > 0,
        };
        var job = new ModelJob { Queue = _queue, RunAt = 20 };
        Assert.Equal(mayStart, GroupWatch.FindViolation(job, [other, job], NowMs) is null);
    }

    [Theory]
    [InlineData(19, false)]
    [InlineData(20, true)]
    public void AFormerGroupConcurrencyAppliesOnlyToJobsThatWereAlreadyDue(long loweredAtMs, bool mayStart)
    {
        _queue.FormerGroupConcurrency.Add((2, loweredAtMs));
        var job = new ModelJob { Queue = _queue, RunAt = 20 };
        Assert.Equal(mayStart, GroupWatch.FindViolation(job, [new ModelJob { Queue = _queue, Attempt = 1 }, job], NowMs) is null);
    }

    [Theory]
    [InlineData(9, false)]
    [InlineData(11, true)]
    public void AMovedHeadJoinsAnOrderedBatchAtThePositionOfItsMove(long otherRunAtMs, bool mayStart)
    {
        var moved = new ModelJob
        {
            Queue = _queue,
            State = JobState.Blocked,
            JoinedGroupEarlyAt = 10,
            RunAt = 50,
        };
        var other = new ModelJob { Queue = _queue, RunAt = otherRunAtMs };
        Assert.Equal(mayStart, GroupWatch.FindViolation(moved, [other, moved], NowMs) is null);
    }

    [Theory]
    [InlineData("aba", true)]
    [InlineData("baa", true)]
    [InlineData("aab", false)]
    [InlineData("abcabbac", false)]
    public void NoGroupGetsTwoJobsWhileAnotherWaitsForOne(string deliveredGroups, bool isFair)
    {
        var watch = new FairnessWatch();
        ModelJob[] jobs =
        [
            .. deliveredGroups.Select(group => new ModelJob
            {
                Queue = _queue,
                Group = $"{group}",
                State = JobState.Ready,
            }),
        ];
        Array.ForEach(jobs, watch.OnChanged);
        var violations = new List<string?>();
        foreach (ModelJob job in jobs)
        {
            violations.Add(watch.OnLease(job));
            job.State = JobState.Leased;
            watch.OnChanged(job);
        }

        Assert.Equal(isFair, violations.TrueForAll(violation => violation is null));
    }

    [Theory]
    [InlineData(UniqueUntil.Finished, JobState.Scheduled, null, true)]
    [InlineData(UniqueUntil.Finished, JobState.Dead, null, false)]
    [InlineData(UniqueUntil.Leased, JobState.Scheduled, null, false)]
    [InlineData(UniqueUntil.Window, JobState.Dead, NowMs + 1, true)]
    [InlineData(UniqueUntil.Window, JobState.Scheduled, NowMs, false)]
    public void APreviouslyLeasedJobHoldsItsKeyAccordingToItsUntilSetting(
        UniqueUntil until,
        JobState state,
        long? windowEndMs,
        bool holds
    )
    {
        var spec = new PlainJob { Key = "k", Until = until };
        var job = new ModelJob
        {
            Key = "k",
            Spec = spec,
            State = state,
            WindowEnd = windowEndMs,
            Fence = 1,
        };
        Assert.Equal(holds, UniqueWatch.Holds(job, NowMs));
    }
}
