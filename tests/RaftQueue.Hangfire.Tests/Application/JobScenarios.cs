using System.Globalization;
using Hangfire.Common;
using Hangfire.States;
using static RaftQueue.Hangfire.Tests.ScenarioRun;

namespace RaftQueue.Hangfire.Tests;

/// <summary>Scenarios for creating, running and changing jobs, which have the same outcome on both storages.</summary>
internal static class JobScenarios
{
    private static readonly Order Order = new(7, "Zoë \"Z\" <z@example.org>", [1.50m, 40.5m]);
    private static readonly DateTime Noon = new(2026, 7, 1, 12, 0, 0, DateTimeKind.Utc);

    public static Scenario[] All { get; } =
    [.. Running(), .. Queues(), .. StateChanges(), .. Retries(), .. Attributes(), .. Continuations()];

    private static IEnumerable<Scenario> Running()
    {
        yield return new("static API", "static", run => run.AfterAsync(BackgroundJob.Enqueue(() => Jobs.Static(run.Key))));
        yield return new(
            "arguments and result",
            "Zoë \"Z\" <z@example.org> 2026-07-01T12:00:00.0000000Z Friday null NaN = 42",
            async run =>
            {
                string id = run.Client.Enqueue<Jobs>(jobs =>
                    jobs.TotalAsync(run.Key, Order, Noon, DayOfWeek.Friday, null, double.NaN)
                );
                return $"{await run.AfterAsync(id)} = {run.Detail(id, "Result")}";
            }
        );
        yield return new("generic method", "Int64 9007199254740993", run =>
            run.RunAsync(jobs => jobs.Generic(run.Key, 9007199254740993))
        );
        yield return new("a scope for each job", "new scope, disposed, new scope, disposed", async run =>
        {
            await run.RunAsync(jobs => jobs.Scoped(run.Key));
            return await run.RunAsync(jobs => jobs.Scoped(run.Key));
        });
        yield return new("culture", "de-DE/fr-FR", async run =>
        {
            (CultureInfo.CurrentCulture, CultureInfo.CurrentUICulture) = (new("de-DE"), new("fr-FR"));
            return await run.RunAsync(jobs => jobs.Culture(run.Key));
        });
        yield return new("PerformContext", "ID True", async run =>
        {
            string id = run.Client.Enqueue<Jobs>(jobs => jobs.Identify(run.Key, null!));
            return $"{await run.AfterAsync(id)}".Replace(id, "ID", StringComparison.Ordinal);
        });
    }

    private static IEnumerable<Scenario> Queues()
    {
        yield return new("queues", "unserved unserved critical", async run =>
        {
            string byAttribute = run.Client.Enqueue<Jobs>(jobs => jobs.Routed(run.Key, "unserved"));
            string byState = run.Client.Create<Jobs>(jobs => jobs.Say(run.Key, "state"), new EnqueuedState("unserved"));
            object? served = await run.RunAsync(jobs => jobs.Critical(run.Key));
            return $"{run.Detail(byAttribute, "Queue")} {run.Detail(byState, "Queue")} {served}";
        });
        yield return new("scheduled into a queue", "Enqueued unserved unserved", async run =>
        {
            string byAttribute = run.Client.Schedule<Jobs>(
                jobs => jobs.Routed(run.Key, "unserved"),
                TimeSpan.FromMilliseconds(50)
            );
            string byArgument = run.Client.Schedule<Jobs>("b", jobs => jobs.Routed(run.Key, "unserved"), Noon.AddYears(-10));
            return $"{await run.OneOfAsync(byAttribute, "Enqueued")} {run.Detail(byAttribute, "Queue")} "
                + await run.AfterAsync(byArgument);
        });
    }

    private static IEnumerable<Scenario> StateChanges()
    {
        yield return new("Reschedule", "Scheduled True 2100 True parent", async run =>
        {
            string id = run.Waiting();
            string before =
                $"{run.App.StateOf(id)} {run.Client.Reschedule(id, new DateTimeOffset(2100, 6, 1, 0, 0, 0, default))}";
            int year = JobHelper.DeserializeDateTime(run.Detail(id, "EnqueueAt")).Year;
            return $"{before} {year} {run.Client.Requeue(id)} {await run.AfterAsync(id)}";
        });
        yield return new("Delete with an expected state", "False True Deleted False", async run =>
        {
            string id = run.Waiting();
            return $"{run.Client.Delete(id, "Enqueued")} {run.Client.Delete(id, "Scheduled")} "
                + $"{await run.OneOfAsync(id, "Deleted")} {run.Client.Delete("12345")}";
        });
        yield return new("Requeue of a deleted and a succeeded job", "parent, parent", async run =>
        {
            string id = run.Waiting();
            Assert.True(run.Client.Delete(id) && run.Client.Requeue(id));
            await run.AfterAsync(id);
            Assert.True(run.Client.Requeue(id));
            return await run.AfterAsync(id);
        });
        yield return new("Delete cancels the CancellationToken", "started 0/0, cancelled", async run =>
        {
            string id = await run.RunningAsync();
            Assert.True(run.Client.Delete(id));
            await run.Trace.WaitForAsync(2);
            return await run.AfterAsync(id, "Deleted");
        });
        yield return new("Delete cancels the IJobCancellationToken", "started, cancelled", async run =>
        {
            string id = run.Client.Enqueue<Jobs>(jobs => jobs.Poll(run.Key, JobCancellationToken.Null));
            await run.Trace.WaitForAsync(1);
            Assert.True(run.Client.Delete(id));
            await run.Trace.WaitForAsync(2);
            return await run.AfterAsync(id, "Deleted");
        });
        yield return new("a job deletes itself", "True", async run =>
        {
            string id = run.Client.Enqueue<Jobs>(jobs => jobs.DeleteItself(run.Key, null!));
            await run.Trace.WaitForAsync(1);
            return await run.AfterAsync(id, "Deleted");
        });
    }

    private static IEnumerable<Scenario> Retries()
    {
        yield return new("retry until success", "retry 0, retry 1, retry 2", run =>
            run.RunAsync(jobs => jobs.Fail(run.Key, 2, null!))
        );
        yield return new("Requeue after the last retry", "retry 0, retry 1, retry 2, retry 2", async run =>
        {
            string id = run.Client.Enqueue<Jobs>(jobs => jobs.Fail(run.Key, 100, null!));
            await run.AfterAsync(id, "Failed");
            Assert.True(run.Client.Requeue(id));
            return await run.AfterAsync(id, "Failed");
        });
        yield return new("parameters survive retries", "0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12", run =>
            run.RunAsync(jobs => jobs.Resume(run.Key, null!), "Failed")
        );
        yield return new("retry delay", "1", async run =>
        {
            string id = run.Client.Enqueue<Jobs>(jobs => jobs.FailForAnHour(run.Key));
            await run.AfterAsync(id, "Scheduled");
            return Math.Round((JobHelper.DeserializeDateTime(run.Detail(id, "EnqueueAt")) - DateTime.UtcNow) / Hour);
        });
        yield return new("OnlyOn", "ran: System.InvalidOperationException Out of stock.", async run =>
        {
            string id = await run.FailedAsync();
            return $"{run.Trace}: {run.Detail(id, "ExceptionType")} {run.Detail(id, "ExceptionMessage")}";
        });
        yield return new("OnAttemptsExceeded = Delete", "", run => run.RunAsync(jobs => jobs.FailAndDelete(run.Key), "Deleted"));
    }

    private static IEnumerable<Scenario> Attributes()
    {
        yield return new("LatencyTimeout", "", run =>
            run.AfterAsync(run.Client.Schedule<Jobs>(jobs => jobs.TooLate(run.Key), TimeSpan.FromMilliseconds(300)), "Deleted")
        );
        yield return new("DisableConcurrentExecution across queues", "1, 1, 1, 1, 1, 1", async run =>
        {
            string[] queues = ["default", "critical", "a", "b", "c", "d"];
            string[] ids = [.. queues.Select(queue => run.Client.Enqueue<Jobs>(queue, jobs => jobs.AloneAsync(run.Key)))];
            await Task.WhenAll(ids.Select(id => run.AfterAsync(id)));
            return run.Trace;
        });
    }

    private static IEnumerable<Scenario> Continuations()
    {
        yield return new("continuation", "Awaiting parent, critical, late", async run =>
        {
            string parent = run.Waiting();
            string child = run.Client.ContinueJobWith<Jobs>(parent, jobs => jobs.Critical(run.Key));
            string state = run.App.StateOf(child);
            run.Client.Requeue(parent);
            await run.AfterAsync(child);
            string late = run.Client.ContinueJobWith<Jobs>(parent, jobs => jobs.Say(run.Key, "late"));
            return $"{state} {await run.AfterAsync(late)}";
        });
        yield return new("continuation with FromResult", "True", async run =>
        {
            string parent = run.Client.Enqueue<Jobs>(jobs => jobs.TotalAsync(run.Key, Order, Noon, default, null, 0));
            object? trace = await run.AfterAsync(run.Client.ContinueJobWith<Jobs>(parent, jobs => jobs.Receive(run.Key, 0)));
            return $"{trace}".EndsWith("received 42", StringComparison.Ordinal);
        });
        yield return new("continuation of a failed parent", "Awaiting ran, ran, child", async run =>
        {
            string parent = await run.FailedAsync();
            string child = run.Client.ContinueJobWith<Jobs>(parent, jobs => jobs.Say(run.Key, "child"));
            string state = run.App.StateOf(child);
            run.Trace.Gate.SetResult();
            run.Client.Requeue(parent);
            return $"{state} {await run.AfterAsync(child)}";
        });
        yield return new("continuations of a deleted parent", "System.OperationCanceledException", async run =>
        {
            string parent = run.Waiting();
            string onSuccess = run.Client.ContinueJobWith<Jobs>(parent, jobs => jobs.Say(run.Key, "success"));
            string onAny = run.Client.ContinueJobWith<Jobs>(
                parent,
                jobs => jobs.Explain(run.Key, null),
                JobContinuationOptions.OnAnyFinishedState
            );
            run.Client.Delete(parent);
            await run.AfterAsync(onSuccess, "Deleted");
            return await run.AfterAsync(onAny);
        });
        yield return new("requeued continuation of a deleted parent", "cleanup", async run =>
        {
            string parent = run.Waiting();
            string onAny = run.Client.ContinueJobWith<Jobs>(
                parent,
                jobs => jobs.Say(run.Key, "cleanup"),
                JobContinuationOptions.OnAnyFinishedState
            );
            run.Client.Delete(onAny);
            run.Client.Delete(parent);
            run.Client.Requeue(onAny);
            return await run.AfterAsync(onAny);
        });
        yield return new("continuation of a parent that is deleted after it failed", "ran", async run =>
        {
            string parent = await run.FailedAsync();
            string child = run.Client.ContinueJobWith<Jobs>(parent, jobs => jobs.Say(run.Key, "child"));
            run.Client.Delete(parent);
            return await run.AfterAsync(child, "Deleted");
        });
    }
}
