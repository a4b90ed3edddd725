using System.Linq.Expressions;
using Hangfire.Storage;

namespace RaftQueue.Hangfire.Tests;

/// <summary>Something that the application does, and its expected outcome on each storage.</summary>
public sealed record Scenario(string Name, string OnHangfire, string OnRaftQueue, Func<ScenarioRun, Task<object?>> RunAsync)
{
    public Scenario(string name, string outcome, Func<ScenarioRun, Task<object?>> runAsync)
        : this(name, outcome, outcome, runAsync) { }
}

/// <summary>The tools of a scenario, all of which use only Hangfire's API.</summary>
public sealed class ScenarioRun(App app)
{
    public static TimeSpan Hour { get; } = TimeSpan.FromHours(1);

    public App App => app;

    public IBackgroundJobClient Client => app.Client;

    public Trace Trace { get; } = new();

    public string Key => Trace.Key;

    /// <summary>Returns what the call returns, or the type of the exception that causes it to fail.</summary>
    public static object? Try(Func<object?> call)
    {
        try
        {
            return call();
        }
        catch (Exception exception)
        {
            return exception.GetBaseException().GetType().Name;
        }
    }

    /// <summary>Waits until the job has the state, and returns the trace.</summary>
    public async Task<object?> AfterAsync(string id, string state = "Succeeded")
    {
        await app.WaitForAsync(id, state);
        return Trace.ToString();
    }

    public Task<object?> RunAsync(Expression<Action<Jobs>> call, string state = "Succeeded") =>
        AfterAsync(Client.Enqueue(call), state);

    /// <summary>Returns the first of the states that the job is found in.</summary>
    public async Task<string> OneOfAsync(string id, params string[] states)
    {
        string state = "";
        await Eventually.TrueAsync(() => states.Contains(state = app.StateOf(id)));
        return state;
    }

    public string? Detail(string id, string name) =>
        app.Read(connection => connection.GetStateData(id)).Data.TryGetValue(name, out string? value) ? value : null;

    public RecurringJobDto RecurringJob(string id) => app.Read(connection => connection.GetRecurringJobs([id])).Single();

    /// <summary>Returns a job that will not run, for others to wait for.</summary>
    public string Waiting() => Client.Schedule<Jobs>(jobs => jobs.Say(Key, "parent"), Hour);

    public async Task<string> FailedAsync()
    {
        string id = Client.Enqueue<Jobs>(jobs => jobs.FailWithoutRetry(Key));
        await app.WaitForAsync(id, "Failed");
        return id;
    }

    /// <summary>
    /// Returns a failed job, <paramref name="steps"/> continuations in a row, and a cleanup job that continues the last of them
    /// in any finished state. The jobs alternate between two queues, which are in different shards by default.
    /// </summary>
    public async Task<string[]> FailedChainAsync(int steps, string even = "d", string odd = "f")
    {
        List<string> chain = [Client.Schedule<Jobs>(even, jobs => jobs.FailWithoutRetry(Key), Hour)];
        for (int step = 0; step <= steps; step++)
        {
            (string text, JobContinuationOptions options) =
                step < steps
                    ? ($"{step}", JobContinuationOptions.OnlyOnSucceededState)
                    : ("cleanup", JobContinuationOptions.OnAnyFinishedState);
            string queue = step % 2 == 0 ? odd : even;
            chain.Add(Client.ContinueJobWith<Jobs>(chain[^1], queue, jobs => jobs.Say(Key, text), options: options));
        }

        Client.Requeue(chain[0]);
        await app.WaitForAsync(chain[0], "Failed");

        // The cluster offers the cleanup job to a worker, which must not run it.
        if (app.Storage is RaftQueueStorage storage)
            await Eventually.TrueAsync(async () =>
                await storage.Client.GetJobAsync(chain[^1]) is { Attempts: [{ EndedAt: not null }, ..] }
            );
        return [.. chain];
    }

    public async Task<string> RunningAsync()
    {
        string id = Client.Enqueue<Jobs>(jobs => jobs.WaitAsync(Key, null!, CancellationToken.None));
        await Trace.WaitForAsync(1);
        return id;
    }
}
