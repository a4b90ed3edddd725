namespace RaftQueue.Client.Tests;

/// <summary>Tests that a job never acts on an event that was meant for another job or another wait.</summary>
public sealed class EventRuleTests : ResumingFixture
{
    private static readonly EnqueueOptions Order = new() { Unique = new UniqueOptions("order-1") };

    [Fact]
    public async Task AnEventWithoutATimeoutCausesOneWarningUnlessThatIsExplicit()
    {
        await RunAsync(async () =>
        {
            await Context.CreateExternalAsync("forgotten", timeout: null);
            await Context.CreateExternalAsync("limited", TimeSpan.FromDays(1));
            await Context.CreateExternalAsync("unlimited", Timeout.InfiniteTimeSpan);
            FailFirstRun();
        });
        AssertSucceeded();
        Assert.Contains("\"forgotten\" without a timeout", Assert.Single(await WarningsAsync()), StringComparison.Ordinal);
    }

    [Fact]
    public async Task TheEventOfACancelledJobIsNotAdopted()
    {
        await RunAsync(() => ApproveAsync("a"));
        await Client.CancelAsync(Parent.Id);
        await RunAsync(() => ApproveAsync("a"));
        AssertRejected($"raftqueue job cancel {Queue.Jobs[1].Id}", runs: 2);
    }

    [Fact]
    public async Task AJobFindsItsOwnEventAgain()
    {
        await RunAsync(async () =>
        {
            await Client.EnqueueAsync(
                "work",
                Order.ToJob() with
                {
                    External = true,
                    Parent = Parent.Id,
                    ParentRevision = Context.Job.Revision,
                }
            );
            await ApproveAsync("a");
        });
        Assert.Equal([JobState.Blocked, JobState.Blocked], States);
    }

    [Fact]
    public async Task ASharedEventBelongsToNoJobAndResumesAll()
    {
        for (int i = 0; i < 2; i++)
            await RunAsync(() => ApproveAsync("a", shared: true));
        Assert.Null(Queue.Jobs[1].Parent);
        await Client.CompleteAsync(Queue.Jobs[1].Id);
        await Queue.RunDueJobsAsync();
        Assert.Equal([JobState.Succeeded, JobState.Succeeded, JobState.Succeeded], States);
    }

    [Fact]
    public async Task ASharedEventNeedsAKey()
    {
        await RunAsync(() => Context.CreateExternalAsync("a", timeout: null, shared: true));
        AssertRejected("needs a unique key");
    }

    [Fact]
    public async Task ReplacingAnEventIsRejected()
    {
        var options = new EnqueueOptions { Unique = new UniqueOptions("order-1") { OnConflict = UniqueConflict.Replace } };
        await RunAsync(() => Context.CreateExternalAsync("a", timeout: null, options));
        AssertRejected("UniqueConflict.Replace");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task AKeyCanBeUsedAgainOnlyAfterATimeout(bool expires)
    {
        await RunAsync(async () =>
        {
            await ApproveAsync("manager");
            await ApproveAsync("director");
        });
        if (expires)
            Clock.Advance(TimeSpan.FromDays(2));
        else
            await Client.CompleteAsync(Queue.Jobs[1].Id);
        await Queue.RunDueJobsAsync();
        if (expires)
            Assert.Equal([JobState.Blocked, JobState.Dead, JobState.Blocked], States);
        else
            AssertRejected("have the same unique key", runs: 2);
    }

    [Fact]
    public async Task AnIdThatChangesIsRejected()
    {
        await RunAsync(async () =>
        {
            string id = (await Client.EnqueueAsync("work", new NewJob { External = true })).Id;
            await Client.CompleteAsync(id);
            await Context.WaitForEventAsync("a", id);
        });
        AssertRejected("Use the id that CreateExternalAsync returns", runs: 2);
    }

    [Fact]
    public async Task AnInvalidExternalJobIsRejected()
    {
        await RunAsync(() => Context.CreateExternalAsync("a", timeout: null, new() { MaxAttempts = -1 }));
        AssertRejected("external job \"a\" was rejected");
    }

    [Fact]
    public async Task AUniqueConflictOnlyFailsTheAttempt()
    {
        await Client.EnqueueAsync("work", Order.ToJob() with { External = true });
        var options = new EnqueueOptions { Unique = new UniqueOptions("order-1") { OnConflict = UniqueConflict.Reject } };
        await RunAsync(() => Context.CreateExternalAsync("a", timeout: null, options));
        Assert.Equal(Parent.MaxAttempts, Runs);
    }

    private async Task ApproveAsync(string name, bool shared = false) =>
        await Context.WaitForEventAsync(name, await Context.CreateExternalAsync(name, TimeSpan.FromDays(1), Order, shared));
}
