namespace RaftQueue.Client.Tests;

/// <summary>Tests sleeping, snoozing and rescheduling a job that has steps.</summary>
public sealed class SleepTests : ResumingFixture
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    [Fact]
    public async Task AJobThatIsWokenEarlySleepsForTheRemainder()
    {
        await RunAsync(() => Context.SleepAsync("s", 3 * Hour));
        await Client.ChangeAsync(Parent.Id, new JobChange { Delay = TimeSpan.Zero });
        await Queue.RunDueJobsAsync();
        Assert.Equal((JobState.Scheduled, Start + (3 * Hour), 2), (Parent.State, Parent.RunAt, Runs));

        Clock.SetUtcNow(Start + (3 * Hour));
        await Queue.RunDueJobsAsync();
        Assert.Equal((JobState.Succeeded, 1), (Parent.State, Parent.Attempt));
    }

    [Fact]
    public async Task ASleepWithoutADurationReturnsAtOnce()
    {
        await RunAsync(() => Context.SleepAsync("s", -Hour));
        Assert.Equal((JobState.Succeeded, 1), (Parent.State, Runs));
    }

    [Fact]
    public async Task ARunMaySkipAStoredSleep()
    {
        await RunAsync(() => Runs == 1 ? Use("sleep") : Step("a"));
        AssertSucceeded("a");
    }

    [Fact]
    public async Task ASleepThatTheClusterRejectsFailsTheJob()
    {
        await RunAsync(() => Context.SleepAsync("s", TimeSpan.MaxValue));
        AssertRejected("The sleep was rejected");
    }

    [Theory]
    [InlineData("step", "sleep")]
    [InlineData("sleep", "step")]
    [InlineData("wait", "sleep")]
    [InlineData("sleep", "wait")]
    public async Task RacingASleepIsRejected(string first, string second)
    {
        await RunAsync(() => Task.WhenAny(Use(first), Use(second)));
        AssertRejected("the step's Timeout option or the event's timeout");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task ASnoozeKeepsTheStepsThatStartingOverRepeats(bool startsOver)
    {
        await RunAsync(async () =>
        {
            await Step("start");
            if (Runs == 1)
                Context.Outcome = startsOver ? JobOutcome.Reschedule(Hour, startOver: true) : JobOutcome.Release(Hour);
        });
        AssertSucceeded(startsOver ? ["start", "start"] : ["start"]);
    }

    [Fact]
    public async Task ARescheduleAfterAStepIsRejected()
    {
        await RunAsync(async () =>
        {
            await Step("start");
            Context.Outcome = JobOutcome.Reschedule(2 * Hour);
        });
        AssertRejected("startOver: true");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task ASnoozeInAStepIsRejected(bool isReturned)
    {
        JobOutcome snooze = JobOutcome.Release(Hour);
        await RunAsync(() =>
            isReturned
                ? Context.StepAsync("a", () => Task.FromResult(snooze))
                : Context.StepAsync("a", () => (Task)Task.FromResult(Context.Outcome = snooze))
        );
        AssertRejected("step \"a\" chooses a JobOutcome");
    }
}
