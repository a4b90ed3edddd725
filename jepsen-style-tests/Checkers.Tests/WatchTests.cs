using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Tests;

/// <summary>The rules that are checked for every job of the log.</summary>
public sealed class WatchTests
{
    private const long NowMs = 100;

    private readonly ModelQueue _queue = new() { Name = "q" };

    [Theory]
    [InlineData(10, 0, 0, false)] // due earlier
    [InlineData(30, 0, 0, true)] // due later
    [InlineData(10, 0, 1, true)] // not due while it waits for a dependency
    [InlineData(500, 1, 0, false)] // failed, and was rescheduled for later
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
