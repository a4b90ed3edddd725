using Hangfire.Common;
using Hangfire.States;
using Hangfire.Storage;
using static RaftQueue.Hangfire.Tests.ScenarioRun;

namespace RaftQueue.Hangfire.Tests;

/// <summary>Scenarios for jobs that wait for a time or for a parent, which have the same outcome on both storages.</summary>
internal static class WaitingScenarios
{
    private static readonly TimeSpan Soon = TimeSpan.FromSeconds(1);

    public static Scenario[] All { get; } = [.. FailedAncestors(), .. OfficeHours(), .. Transitions(), .. Parameters()];

    private static IEnumerable<Scenario> FailedAncestors()
    {
        foreach ((int length, string trace) in new[] { (0, "cleanup"), (1, "0, cleanup"), (3, "0, 1, 2, cleanup") })
        {
            yield return new($"cleanup after {length} steps and a requeue", $"Awaiting ran, ran, {trace}", async run =>
            {
                string[] chain = await run.FailedChainAsync(length);
                string state = run.App.StateOf(chain[^1]);
                run.Trace.Gate.SetResult();
                run.Client.Requeue(chain[0]);
                return $"{state} {await run.AfterAsync(chain[^1])}";
            });
        }

        yield return new("Delete of a failed ancestor", "ran | ran, cleanup: Deleted Deleted Deleted", async run =>
        {
            string[] chain = await run.FailedChainAsync(3);
            string before = run.Trace.ToString();
            run.Client.Delete(chain[0]);
            await run.AfterAsync(chain[^1]);
            return $"{before} | {run.Trace}: {string.Join(' ', chain[1..^1].Select(run.App.StateOf))}";
        });
        yield return new("Delete of a step after a failed one", "ran, cleanup, ran, 0: Deleted Deleted", async run =>
        {
            string[] chain = await run.FailedChainAsync(3);
            run.Client.Delete(chain[2]);
            await run.AfterAsync(chain[^1]);
            run.Trace.Gate.SetResult();
            run.Client.Requeue(chain[0]);
            return $"{await run.AfterAsync(chain[1])}: {run.App.StateOf(chain[2])} {run.App.StateOf(chain[3])}";
        });
    }

    private static IEnumerable<Scenario> OfficeHours()
    {
        yield return new("a filter postpones each kind of job", "parent | parent, ran, ran, ran, ran", async run =>
        {
            string parent = run.Waiting();
            string[] ids =
            [
                run.Client.Enqueue<Jobs>(jobs => jobs.InOfficeHours(run.Key)),
                run.Client.Schedule<Jobs>(jobs => jobs.InOfficeHours(run.Key), Soon),
                run.Client.ContinueJobWith<Jobs>(parent, jobs => jobs.InOfficeHours(run.Key)),
                await FireOnceAsync(run),
            ];
            run.Client.Requeue(parent);
            await Eventually.TrueAsync(() =>
                ids.All(id => JobHelper.DeserializeNullableDateTime(run.Detail(id, "EnqueueAt")) > DateTime.UtcNow + (Hour / 2))
            );
            string atNight = run.Trace.ToString();
            run.Trace.Gate.SetResult();
            Assert.All(ids, id => Assert.True(run.Client.Requeue(id)));
            await Task.WhenAll(ids.Select(id => run.AfterAsync(id)));
            return $"{atNight} | {run.Trace}";
        });
        yield return new("Schedule for the end of time", "Scheduled True Scheduled", run =>
        {
            string id = run.Client.Schedule<Jobs>(jobs => jobs.Say(run.Key, ""), DateTimeOffset.MaxValue);
            string outcome = $"{run.App.StateOf(id)} {run.Client.Reschedule(id, DateTimeOffset.MaxValue)} {run.App.StateOf(id)}";
            return Task.FromResult<object?>(outcome);
        });
    }

    /// <summary>A filter that counts the jobs in each state, as OpenTelemetry's does, needs each transition once.</summary>
    private static IEnumerable<Scenario> Transitions()
    {
        const string Succeeds = "Enqueued>Processing, Processing>Succeeded";
        yield return new("transitions of a scheduled job", $"Scheduled>Enqueued, {Succeeds}", run =>
            run.AfterAsync(run.Client.Schedule<Jobs>(jobs => jobs.Transitions(run.Key, false), Soon))
        );
        yield return new("transitions of a job scheduled into a queue", "Scheduled>Processing, Processing>Succeeded", run =>
            run.AfterAsync(run.Client.Schedule<Jobs>("a", jobs => jobs.Transitions(run.Key, false), Soon))
        );
        yield return new("transitions of a continuation", $"Awaiting>Enqueued, {Succeeds}", run =>
        {
            string parent = run.Client.Schedule<Jobs>(jobs => jobs.Remember(run.Key, null!), Hour);
            string child = run.Client.ContinueJobWith<Jobs>(parent, jobs => jobs.Transitions(run.Key, false));
            run.Client.Requeue(parent);
            return run.AfterAsync(child);
        });
        yield return new(
            "transitions of a job that is requeued before each attempt",
            "Scheduled>Enqueued, Enqueued>Processing, Processing>Scheduled, Scheduled>Enqueued, Enqueued>Processing, "
                + "Processing>Scheduled, Scheduled>Scheduled, Scheduled>Enqueued, Enqueued>Processing, Processing>Failed",
            async run =>
            {
                string id = run.Client.Schedule<Jobs>(jobs => jobs.Transitions(run.Key, true), Hour);
                foreach (int count in (int[])[3, 6])
                {
                    run.Client.Requeue(id);
                    await run.Trace.WaitForAsync(count);
                    await run.AfterAsync(id, ScheduledState.StateName);
                }

                run.Client.Reschedule(id, Soon);
                return await run.AfterAsync(id, "Failed");
            }
        );
    }

    private static IEnumerable<Scenario> Parameters()
    {
        yield return new("a successful run sets a parameter", "True", async run =>
        {
            string id = run.Client.Enqueue<Jobs>(jobs => jobs.Remember(run.Key, null!));
            await run.AfterAsync(id);
            return run.App.Read(connection => connection.GetJobParameter(id, "Note")) == $"\"{run.Key}\"";
        });
        yield return new(
            "RetryCount is reset twice",
            string.Join(", ", Enumerable.Repeat("retry 0, retry 1, retry 2", 3)),
            async run =>
            {
                string id = run.Client.Enqueue<Jobs>(jobs => jobs.Fail(run.Key, 99, null!));
                for (int resets = 0; resets < 2; resets++)
                {
                    await run.AfterAsync(id, "Failed");
                    using IStorageConnection connection = run.App.Storage.GetConnection();
                    connection.SetJobParameter(id, "RetryCount", "0");
                    run.Client.Requeue(id);
                }

                return await run.AfterAsync(id, "Failed");
            }
        );
    }

    private static async Task<string> FireOnceAsync(ScenarioRun run)
    {
        RecurringJob.AddOrUpdate<Jobs>(run.Key, jobs => jobs.InOfficeHours(run.Key), "* * * * * *");
        string? id = null;
        await Eventually.TrueAsync(() => (id = run.RecurringJob(run.Key).LastJobId) is not null);
        RecurringJob.RemoveIfExists(run.Key);
        return id!;
    }
}
