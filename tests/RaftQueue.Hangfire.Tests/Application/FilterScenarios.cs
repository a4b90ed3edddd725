using Hangfire.Storage;

namespace RaftQueue.Hangfire.Tests;

/// <summary>Scenarios for filters and recurring jobs, which have the same outcome on both storages.</summary>
internal static class FilterScenarios
{
    private const string EverySecond = "* * * * * *";

    public static Scenario[] All { get; } = [.. Filters(), .. RecurringJobs(), .. Triggers()];

    private static IEnumerable<Scenario> Filters()
    {
        yield return new("filters at creation", "creating, elect EnqueuedState, apply >Enqueued, created", run =>
        {
            run.Client.Enqueue<Jobs>("unserved", jobs => jobs.Traced(run.Key));
            return Task.FromResult<object?>(run.Trace);
        });
        yield return new(
            "filters of a run",
            "elect ProcessingState, apply Enqueued>Processing, performing, ran, performed, elect SucceededState, "
                + "apply Processing>Succeeded",
            async run =>
            {
                string id = run.Client.Schedule<Jobs>(jobs => jobs.Traced(run.Key), ScenarioRun.Hour);
                run.Client.Requeue(id);
                string trace = $"{await run.AfterAsync(id)}";
                return trace[trace.IndexOf("elect ProcessingState", StringComparison.Ordinal)..];
            }
        );
        yield return new("state filters of a retry", "Processing, Enqueued, Processing, Failed", run =>
            run.RunAsync(jobs => jobs.TracedFailure(run.Key), "Failed")
        );
        yield return new("a client filter cancels creation", "True", run =>
            Task.FromResult<object?>(Steer(run, "cancel creation") is null)
        );
        yield return new("a client filter adds a parameter", "ran add tenant acme", run =>
            run.AfterAsync(Steer(run, "add tenant"))
        );
        yield return new("a client filter changes the queue", "unserved", run =>
            Task.FromResult<object?>(run.Detail(Steer(run, "change queue"), "Queue"))
        );
        yield return new("an election filter adds a parameter", "ran elect tenant elected", run =>
            run.AfterAsync(Steer(run, "elect tenant"))
        );
        yield return new("an election filter changes the first state", "", run =>
            run.AfterAsync(Steer(run, "schedule"), "Scheduled")
        );
        yield return new("an election filter postpones a run", "", run => run.AfterAsync(Steer(run, "postpone"), "Scheduled"));
        yield return new("a server filter cancels a run", "", run => run.AfterAsync(Steer(run, "cancel run"), "Deleted"));
    }

    private static IEnumerable<Scenario> RecurringJobs()
    {
        yield return new("a recurring job fires with client filters", "ran add tenant acme True", async run =>
        {
            RecurringJob.AddOrUpdate<Jobs>(run.Key, jobs => jobs.Steered(run.Key, "add tenant", null!), EverySecond);
            await run.Trace.WaitForAsync(1);
            await Eventually.TrueAsync(() => run.RecurringJob(run.Key) is { LastJobId: not null, LastExecution: not null });
            RecurringJob.RemoveIfExists(run.Key);
            return $"{run.Trace.ToString().Split(", ")[0]} {run.RecurringJob(run.Key).Removed}";
        });
        yield return new("a recurring job with any id", "True True", async run =>
        {
            string id = $"Täglich / 100% #{new string('x', 200)}?";
            run.App.Recurring.AddOrUpdate<Jobs>(id, jobs => jobs.Parameter(run.Key, "RecurringJobId", null!), EverySecond);
            await run.Trace.WaitForAsync(1);
            bool isListed = run.App.Read(connection => connection.GetRecurringJobs()).Exists(job => job.Id == id);
            run.App.Recurring.RemoveIfExists(id);
            return $"{run.Trace.ToString().Split(", ")[0] == id} {isListed}";
        });
    }

    private static IEnumerable<Scenario> Triggers()
    {
        yield return new("similar recurring ids", "one, two", async run =>
        {
            RecurringJob.AddOrUpdate<Jobs>("a b", jobs => jobs.Say(run.Key, "one"), Cron.Never());
            RecurringJob.AddOrUpdate<Jobs>("a/b", jobs => jobs.Say(run.Key, "two"), Cron.Never());
            await run.AfterAsync(RecurringJob.TriggerJob("a b"));
            return await run.AfterAsync(RecurringJob.TriggerJob("a/b"));
        });
        yield return new("Trigger", "ran add tenant acme unserved True", async run =>
        {
            RecurringJob.AddOrUpdate<Jobs>(run.Key, jobs => jobs.Steered(run.Key, "add tenant", null!), Cron.Never());
            await run.AfterAsync(RecurringJob.TriggerJob(run.Key));
            RecurringJob.AddOrUpdate<Jobs>(run.Key, jobs => jobs.Routed(run.Key, "unserved"), Cron.Never());
            string? queue = run.Detail(RecurringJob.TriggerJob(run.Key), "Queue");
            return $"{run.Trace} {queue} {RecurringJob.TriggerJob("unknown") is null}";
        });
        yield return new(
            "Cron.Never and back",
            "0 0 31 2 * Asia/Tokyo -, 0 0 29 2 * Asia/Tokyo 28 15, 0 0 31 2 * Asia/Tokyo -",
            run =>
            {
                var options = new RecurringJobOptions { TimeZone = TimeZoneInfo.FindSystemTimeZoneById("Asia/Tokyo") };
                foreach (string cron in (string[])[Cron.Never(), "0 0 29 2 *", Cron.Never()])
                {
                    RecurringJob.AddOrUpdate<Jobs>(run.Key, jobs => jobs.Say(run.Key, ""), cron, options);
                    RecurringJob.AddOrUpdate<Jobs>(run.Key, jobs => jobs.Say(run.Key, ""), cron, options);
                    RecurringJobDto job = run.RecurringJob(run.Key);
                    run.Trace.Add($"{job.Cron} {job.TimeZoneId} {job.NextExecution?.ToString("dd HH") ?? "-"}");
                }

                return Task.FromResult<object?>(run.Trace);
            }
        );
    }

    public static string Steer(ScenarioRun run, string command) =>
        run.Client.Enqueue<Jobs>(jobs => jobs.Steered(run.Key, command, null!));
}
