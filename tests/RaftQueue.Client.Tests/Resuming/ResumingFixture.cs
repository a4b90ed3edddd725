namespace RaftQueue.Client.Tests;

/// <summary>Runs a handler for the job with the payload 0, and retries it at once. Other jobs return their payload.</summary>
public abstract class ResumingFixture(IJobMiddleware? middleware = null) : QueueFixture(middleware)
{
    protected JobContext Context { get; private set; } = null!;

    /// <summary>Gets how often the handler has been called.</summary>
    protected int Runs { get; private set; }

    /// <summary>Gets the names of the steps whose bodies have run.</summary>
    protected List<string> Ran { get; } = [];

    protected JobInfo Parent => Queue.Jobs.Last(job => job.Payload?.Text == "0");

    protected async Task RunAsync(Func<Task> handle)
    {
        Handle = (number, context, _) =>
        {
            context.Outcome = JobOutcome.Done(JsonText.From(number));
            if (number != 0)
                return Task.CompletedTask;
            (Context, Runs) = (context, Runs + 1);
            return handle();
        };
        await Client.EnqueueAsync("work", 0, new() { MaxAttempts = 4 });
        await RunAttemptsAsync();
    }

    /// <summary>Retries the dead job, as an operator would.</summary>
    protected async Task RetryAsync()
    {
        await Client.RetryAsync(Parent.Id);
        await RunAttemptsAsync();
    }

    protected Task Step(string name, Exception? failure = null) => Context.StepAsync(name, () =>
        {
            Ran.Add(name);
            return failure is null ? Task.CompletedTask : Task.FromException(failure);
        });

    protected Task Wait(string name) => Context.WaitForJobsAsync(name, [1]);

    protected Task Use(string kind) =>
        kind switch
        {
            "step" => Step(kind),
            "wait" => Wait(kind),
            "sleep" => Context.SleepAsync(kind, TimeSpan.FromMinutes(1)),
            "advance" => LoopAsync(kind, _ => Task.CompletedTask),
            _ => throw new ArgumentOutOfRangeException(nameof(kind)),
        };

    protected async Task LoopAsync(string name, Func<int, Task> body)
    {
        for (JobCursor<int> i = Context.Cursor(name, 0); i.Value < 2; i.Advance(i.Value + 1))
            await body(i.Value);
    }

    protected async Task<string[]> WarningsAsync()
    {
        JobLog? log = await Client.Administration.GetJobLogsAsync(Parent.Id);
        return [.. log!.Lines.Where(line => line.Level == "warning").Select(line => line.Message)];
    }

    protected void FailFirstRun()
    {
        if (Runs == 1)
            throw new TimeoutException();
    }

    protected void AssertSucceeded(params string[] ran)
    {
        Assert.True(Parent.State == JobState.Succeeded, $"{Parent.State}: {Parent.Error}");
        Assert.Equal(ran, Ran);
    }

    protected void AssertRejected(string error, int runs = 1)
    {
        Assert.Contains(error, Parent.Error, StringComparison.Ordinal);
        Assert.Equal((JobState.Dead, runs), (Parent.State, Runs));
    }

    private async Task RunAttemptsAsync()
    {
        while (await Queue.RunDueJobsAsync() > 0 && Parent.State == JobState.Scheduled)
            Clock.Advance(TimeSpan.FromHours(1));
    }
}
