using RaftQueue.Client;
using RaftQueue.Client.Administration;

namespace RaftQueue.Testing.Tests;

/// <summary>Tests the cluster's rules against lost and reordered work, through the client's fields and filters.</summary>
public sealed class OrderAndRetentionTests : QueueFixture
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);
    private static readonly EnqueueOptions Replace = new() { Unique = new("document") { OnConflict = UniqueConflict.Replace } };

    private readonly List<int> _runs = [];

    private RaftQueueAdministrationClient Admin => Client.Administration;

    [Fact]
    public async Task AReplacementWaitsForTheRetriesOfTheRunningJob()
    {
        Handle = async (version, context, token) =>
        {
            _runs.Add(version);
            if (_runs.Count > 1)
                return;
            await Client.EnqueueAsync("work", 2, Replace, token);
            await Client.EnqueueAsync("work", 3, Replace, token);
            throw new InvalidOperationException("Try again.");
        };
        string first = (await Client.EnqueueAsync("work", 1, Replace)).Id;
        Assert.Equal(1, await Queue.RunDueJobsAsync());
        JobInfo successor = await ListedAsync(new() { States = [JobState.Blocked] });
        Assert.Equal(("predecessor", first), (successor.Reason, successor.Predecessor));
        Clock.Advance(Hour);
        await Queue.RunDueJobsAsync();
        Assert.Equal([1, 1, 3], _runs);
    }

    [Fact]
    public async Task AReplacementIsTheNextRunOfARescheduledJob()
    {
        Handle = async (version, context, token) =>
        {
            _runs.Add(version);
            if (version == 1)
                await Client.EnqueueAsync("work", 2, Replace, token);
            context.Outcome = JobOutcome.Reschedule(Hour);
        };
        await Client.EnqueueAsync("work", 1, Replace);
        await Queue.RunDueJobsAsync();
        Assert.Equal([JobState.Succeeded, JobState.Scheduled], States);
        Clock.Advance(Hour);
        await Queue.RunDueJobsAsync();
        Assert.Equal([1, 2, 2], _runs);
    }

    [Theory]
    [InlineData("cancel")]
    [InlineData("continue")]
    public async Task AHeldGroupRunsNothingUntilItIsReleased(string release)
    {
        Assert.Equal(OnDead.Hold, (await Admin.PutQueueAsync("work", new() { OnDead = OnDead.Hold })).Settings.OnDead);
        await Client.EnqueueAsync("work", -2, new EnqueueOptions { MaxAttempts = 1 });
        string dead = (await Client.EnqueueManyAsync("work", [-1, 1], new() { Group = "ada", MaxAttempts = 1 }))[0].Id;
        Assert.Equal(2, await Queue.RunDueJobsAsync());
        JobInfo holder = await ListedAsync(new() { HoldsGroup = true });
        Assert.Equal((dead, true, 1L), (holder.Id, holder.HoldsGroup, (await Admin.GetQueueAsync("work"))!.HeldGroups));
        if (release == "cancel")
            await Admin.ChangeJobsAsync(new JobFilter { HoldsGroup = true }, BulkAction.Cancel);
        else
            await Admin.PutQueueAsync("work", new() { OnDead = OnDead.Continue });
        Assert.Equal(1, await Queue.RunDueJobsAsync());
        Assert.Equal([JobState.Dead, release == "cancel" ? JobState.Cancelled : JobState.Dead, JobState.Succeeded], States);
    }

    [Fact]
    public async Task FailedJobsAndUnreadMessagesOutlastTheHistory()
    {
        IReadOnlyList<EnqueuedJob> jobs = await Client.EnqueueManyAsync(
            "work",
            [-1, 1, 2],
            new() { Keep = Hour, MaxAttempts = 1 }
        );
        await Client.SendAsync(jobs[1].Id, "paid", 5);
        await Queue.RunDueJobsAsync();
        Clock.Advance(TimeSpan.FromDays(21));
        Assert.Equal([jobs[0].Id, jobs[1].Id], Queue.Jobs.Select(job => job.Id));
        Assert.Equal(1, (await ListedAsync(new() { HasUnreadMessages = true })).UnreadMessages);
        Assert.Equal(1, (await Admin.GetQueueAsync("work"))!.JobsWithUnreadMessages);
    }

    [Fact]
    public async Task ADeadSagaStaysInItsQueueAndStartsOverOnlyOnRequest()
    {
        Handle = async (number, context, _) =>
        {
            await context.StepAsync("charge", _ => Task.Run(() => _runs.Add(number), CancellationToken.None));
            ArgumentOutOfRangeException.ThrowIfNegative(number);
        };
        await Admin.PutQueueAsync("work", new() { DeadLetterQueue = "letters" });
        string id = (await Client.EnqueueAsync("work", -1, new EnqueueOptions { MaxAttempts = 1 })).Id;
        await Queue.RunDueJobsAsync();
        Assert.Equal([JobState.Dead], States);
        var change = new JobChange { Payload = JsonText.Parse("1") };
        Assert.Equal("wrong_state", (await Assert.ThrowsAsync<RaftQueueException>(() => Client.ChangeAsync(id, change))).Code);
        await Client.ChangeAsync(id, change with { ClearResumeState = true });
        await Client.RetryAsync(id);
        await Queue.RunDueJobsAsync();
        Assert.Equal([-1, 1], _runs);
    }

    [Fact]
    public async Task ADeadLetterThatIsMovedBackHasItsScheduledTime()
    {
        List<DateTimeOffset?> times = [];
        Handle = (_, context, _) =>
        {
            times.Add(context.Job.ScheduledFor);
            throw new PermanentFailureException("Closed.");
        };
        await Admin.PutQueueAsync("work", new() { DeadLetterQueue = "letters" });
        await Client.PutScheduleAsync(
            "billing",
            new("work")
            {
                Cron = "0 * * * *",
                Job = new() { Payload = JsonText.Parse("1") },
            }
        );
        Clock.Advance(1.5 * Hour);
        await Queue.RunDueJobsAsync();
        await Admin.ChangeJobsAsync(new() { Queue = "letters" }, BulkAction.Move, new() { Destination = "work" });
        await Queue.RunDueJobsAsync();
        Assert.Equal([Start + Hour, Start + Hour], times);
    }

    /// <summary>A listing without content has only the fields that the client names.</summary>
    private async Task<JobInfo> ListedAsync(JobFilter filter) =>
        Assert.Single(await Admin.ListJobsAsync(filter, new() { IncludeContent = false }).ToListAsync());
}
