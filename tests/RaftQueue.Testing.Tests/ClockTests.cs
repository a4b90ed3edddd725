using RaftQueue.Client;

namespace RaftQueue.Testing.Tests;

/// <summary>Checks that the job store sees exactly the test's time, however far and however rarely it advances.</summary>
public sealed class ClockTests : QueueFixture
{
    private static readonly TimeSpan Millisecond = TimeSpan.FromMilliseconds(1);

    public static TheoryData<long> Durations => [1, 1000, 2001, 366L * 86_400_000];

    [Theory]
    [MemberData(nameof(Durations))]
    [Trait("Category", "Long")]
    public async Task DelayBackoffAndRetentionEndAtTheExactMillisecond(long durationMs)
    {
        var duration = TimeSpan.FromMilliseconds(durationMs);
        var retry = new RetryOptions
        {
            Base = duration,
            Max = duration,
            Jitter = 0,
        };
        await Client.EnqueueAsync(
            "work",
            -1,
            new()
            {
                Delay = duration,
                Retry = retry,
                MaxAttempts = 2,
                KeepDead = duration,
            }
        );
        for (int attempt = 1; attempt <= 2; attempt++)
        {
            Clock.Advance(duration - Millisecond);
            Assert.Equal(0, await Queue.RunDueJobsAsync());
            Clock.Advance(Millisecond);
            Assert.Equal([JobState.Ready], States);
            Assert.Equal(1, await Queue.RunDueJobsAsync());
        }

        Assert.Equal((Start, Start + (2 * duration)), (Queue.Jobs[0].CreatedAt, Queue.Jobs[0].FinishedAt));
        Clock.Advance(duration - Millisecond);
        Assert.Equal([JobState.Dead], States);
        Clock.Advance(Millisecond);
        Assert.Empty(Queue.Jobs);
    }

    [Fact]
    public async Task ALeaseExpiresAtTheExactMillisecond()
    {
        await Client.EnqueueAsync("work", 1, new() { MaxAttempts = 1 });
        Assert.Single(await Client.Leases.LeaseAsync(new LeaseRequest(["work"]) { LeaseDuration = TimeSpan.FromMinutes(1) }));
        Clock.Advance(TimeSpan.FromMinutes(1) - Millisecond);
        Assert.Equal([JobState.Leased], States);
        Clock.Advance(Millisecond);
        Assert.Equal((JobState.Dead, "lease expired"), (Queue.Jobs[0].State, Queue.Jobs[0].Error));
    }

    [Fact]
    public async Task ARunningJobKeepsItsLeaseWhileTheClockAdvances()
    {
        Handle = async (_, context, token) =>
        {
            Clock.Advance(TimeSpan.FromHours(1));
            context.Outcome = JobOutcome.Done(JsonText.From((await Client.GetJobAsync(context.Job.Id, token))!.State));
        };
        await Client.EnqueueAsync("work", 1);
        Assert.Equal(1, await Queue.RunDueJobsAsync());
        Assert.Equal(JobState.Leased, Queue.Jobs[0].Result?.To<JobState>());
    }

    [Fact]
    public async Task AJobTimeoutCancelsTheHandler()
    {
        Handle = (_, _, token) =>
        {
            Clock.Advance(TimeSpan.FromMinutes(1));
            return Task.Delay(Timeout.Infinite, token);
        };
        await Client.EnqueueAsync("work", 1, new() { Timeout = TimeSpan.FromMinutes(1), MaxAttempts = 1 });
        Assert.Equal(1, await Queue.RunDueJobsAsync());
        Assert.Equal([JobState.Dead], States);
    }

    [Fact]
    public async Task AScheduleFiresWhenTheClockReachesItsTime()
    {
        await Client.PutScheduleAsync("daily", new NewSchedule("work") { Cron = "0 8 * * *", Job = NewJob.Of(1) });
        for (int day = 0; day < 40; day++)
        {
            Clock.SetUtcNow(Start.AddDays(day).AddHours(8) - Millisecond);
            Assert.Equal(0, await Queue.RunDueJobsAsync());
            Clock.Advance(Millisecond);
            Assert.Equal(1, await Queue.RunDueJobsAsync());
        }

        Assert.Equal(Clock.GetUtcNow(), Queue.Jobs[^1].CreatedAt);
    }

    [Theory]
    [InlineData(MissedRuns.One, "* * * * *", 2)] // the missed runs, and the one that is a minute late
    [InlineData(MissedRuns.All, "0 8 * * *", 365)]
    [InlineData(MissedRuns.Skip, "0 8 * * *", 0)]
    public async Task AJumpOfAYearFollowsTheSchedulesPolicyForMissedRuns(MissedRuns missed, string cron, int jobs)
    {
        await Client.PutScheduleAsync(
            "often",
            new NewSchedule("work")
            {
                Cron = cron,
                Job = NewJob.Of(1),
                Missed = missed,
            }
        );
        Clock.Advance(TimeSpan.FromDays(365) + TimeSpan.FromSeconds(30));
        Assert.Equal(jobs, Queue.Payloads<int>("work").Count);
    }

    [Fact]
    public async Task ThousandsOfTimersFireBeforeTheNextCall()
    {
        NewJob delayed = NewJob.Of(1) with { Delay = TimeSpan.FromDays(1) };
        for (int batch = 0; batch < 5; batch++)
            await Client.EnqueueBatchAsync("work", [.. Enumerable.Repeat(delayed, 1000)]);
        Clock.Advance(TimeSpan.FromDays(1));
        Assert.Equal(5000, (await Client.Administration.GetQueueAsync("work"))!.Counts.Ready);
    }

    [Fact]
    public async Task WaitsEndAlthoughTheClockNeverAdvances()
    {
        var wait = TimeSpan.FromMilliseconds(50);
        Assert.Empty(await Client.Leases.LeaseAsync(new LeaseRequest(["work"]) { Wait = wait }));
        EnqueuedJob job = await Client.EnqueueAsync("work", 1);
        Assert.Equal(JobState.Ready, (await Client.WaitForJobAsync(job.Id, wait))!.State);
        await Task.WhenAll(Enumerable.Range(0, 200).Select(number => Client.EnqueueAsync("work", number)));
        Assert.All(Queue.Jobs, each => Assert.Equal(Start, each.CreatedAt));
    }

    [Fact]
    public async Task AWaitingRequestSeesTheClockAdvance()
    {
        await Client.EnqueueAsync("work", 1, new() { Delay = TimeSpan.FromDays(1) });
        Task<IReadOnlyList<JobInfo>> waiting = Client.Leases.LeaseAsync(
            new LeaseRequest(["work"]) { Wait = TimeSpan.FromMinutes(1) }
        );
        Assert.Equal([JobState.Scheduled], States);
        Clock.Advance(TimeSpan.FromDays(1));
        Assert.Equal(Start.AddDays(1), Assert.Single(await waiting).StartedAt);
    }
}
