using System.Transactions;
using Hangfire.States;
using Hangfire.Storage;
using static RaftQueue.Hangfire.Tests.FilterScenarios;
using static RaftQueue.Hangfire.Tests.ScenarioRun;

namespace RaftQueue.Hangfire.Tests;

/// <summary>
/// Scenarios whose outcome differs. Each name is the first cell of a table row in docs/guides/migrating-from-hangfire.md.
/// </summary>
internal static class Differences
{
    private const string Throws = nameof(NotSupportedException);

    public static Scenario[] All { get; } =
    [.. JobLifecycle(), .. Filters(), .. LocksAndTriggers(), .. UnsupportedFeatures(), .. UnsupportedStateChanges()];

    private static IEnumerable<Scenario> JobLifecycle()
    {
        yield return new("`Delete` of a failed or succeeded job", "True Deleted", "True absent", async run =>
        {
            string id = await run.FailedAsync();
            return $"{run.Client.Delete(id)} {run.App.StateOf(id)}";
        });
        yield return new("`OnAnyFinishedState` after the parent has failed", "Awaiting", "Succeeded", async run =>
        {
            string parent = await run.FailedAsync();
            string child = run.Client.ContinueJobWith<Jobs>(
                parent,
                jobs => jobs.Say(run.Key, "child"),
                JobContinuationOptions.OnAnyFinishedState
            );
            return await run.OneOfAsync(child, "Awaiting", "Succeeded");
        });
        yield return new("`Requeue` of a deleted parent", "Deleted", "Succeeded", async run =>
        {
            string parent = run.Waiting();
            string child = run.Client.ContinueJobWith<Jobs>(parent, jobs => jobs.Say(run.Key, "child"));
            Assert.True(run.Client.Delete(parent) && run.Client.Requeue(parent));
            await run.AfterAsync(parent);
            return await run.OneOfAsync(child, "Deleted", "Succeeded");
        });
        yield return new(
            "A job that was created with `new EnqueuedState(queue)` is retried or requeued",
            "Succeeded",
            "Enqueued",
            async run =>
            {
                string id = run.Client.Create<Jobs>(jobs => jobs.Say(run.Key, ""), new EnqueuedState("unserved"));
                run.Client.Requeue(id);
                return run.Detail(id, "Queue") == "unserved" ? "Enqueued" : await run.OneOfAsync(id, "Succeeded");
            }
        );
        yield return new("Parameters that a successful run sets", "True", "False", async run =>
        {
            string id = run.Client.Enqueue<Jobs>(jobs => jobs.Remember(run.Key, null!));
            await run.AfterAsync(id);
            return run.App.Read(connection => connection.GetJobParameter(id, "Note")) is not null;
        });
    }

    private static IEnumerable<Scenario> Filters()
    {
        yield return new("The job id in election filters during creation", "ID, ID", "pending, ID", run =>
        {
            string id = run.Client.Enqueue<Jobs>("unserved", jobs => jobs.Steered(run.Key, "show ids", null!));
            return Done(string.Join(", ", run.Trace.ToString().Split(", ").Select(each => each == id ? "ID" : each)));
        });
        yield return new("An election filter deletes a new job", "False", "True", run => Done(Steer(run, "delete") is null));
        yield return new(
            "An `IApplyStateFilter` throws during creation",
            "InvalidOperationException absent",
            "InvalidOperationException Enqueued",
            run =>
            {
                object? result = Try(() =>
                    run.Client.Enqueue<Jobs>("unserved", jobs => jobs.Steered(run.Key, "throw when applied", null!))
                );
                return Done($"{result} {run.App.StateOf(run.Trace.ToString())}");
            }
        );
        yield return new(
            "State filters when a job stops waiting",
            "Enqueued, Processing, Succeeded",
            "Processing, Succeeded",
            run => run.AfterAsync(run.Client.Schedule<Jobs>(jobs => jobs.TracedStates(run.Key), TimeSpan.FromMilliseconds(50)))
        );
        yield return new("A filter elects a custom state", "Review", "Failed", async run =>
            await run.OneOfAsync(Steer(run, "custom state"), "Review", "Failed")
        );
    }

    private static IEnumerable<Scenario> LocksAndTriggers()
    {
        yield return new("The timeout of `[DisableConcurrentExecution]`", "Failed", "Succeeded", async run =>
        {
            string first = run.Client.Enqueue<Jobs>(jobs => jobs.ImpatientAsync(run.Key));
            await run.Trace.WaitForAsync(1);
            string second = run.Client.Enqueue<Jobs>(jobs => jobs.ImpatientAsync(run.Key));
            await run.OneOfAsync(second, run.App.Storage is RaftQueueStorage ? "Enqueued" : "Failed");
            await run.RunAsync(jobs => jobs.Say(run.Key, "overtook it"));
            run.Trace.Gate.SetResult();
            await run.AfterAsync(first);
            return await run.OneOfAsync(second, "Failed", "Succeeded");
        });
        yield return new("`LastJobId` and `LastExecution` after `Trigger`", "True", "False", run =>
        {
            RecurringJob.AddOrUpdate<Jobs>(run.Key, jobs => jobs.Say(run.Key, ""), Cron.Never());
            return Done(RecurringJob.TriggerJob(run.Key) == run.RecurringJob(run.Key).LastJobId);
        });
    }

    private static IEnumerable<Scenario> UnsupportedFeatures()
    {
        yield return new("Hangfire's dashboard and `GetMonitoringApi`", "True", Throws, run =>
            Done(Try(() => run.App.Storage.GetMonitoringApi() is not null))
        );
        yield return new("`AcquireDistributedLock`", "Succeeded", "Failed", async run =>
            await run.OneOfAsync(run.Client.Enqueue<Jobs>(jobs => jobs.Lock(run.Key, null!)), "Succeeded", "Failed")
        );
        yield return new("Sets, hashes, lists and counters", "True True True True", $"{Throws} {Throws} {Throws} {Throws}", run =>
        {
            Action<IWriteOnlyTransaction>[] writes =
            [
                transaction => transaction.AddToSet("set", "value"),
                transaction => transaction.SetRangeInHash("hash", [new("name", "value")]),
                transaction => transaction.InsertToList("list", "value"),
                transaction => transaction.IncrementCounter("counter"),
            ];
            return Done(
                string.Join(' ', writes.Select(write => Try(() => run.App.Read(connection => Commit(connection, write)))))
            );
        });
        yield return new("`SetJobParameter` on a job that is not running in this process", "True", Throws, run => Done(
                Try(() =>
                    run.App.Read(connection =>
                    {
                        connection.SetJobParameter(run.Waiting(), "Note", "1");
                        return true;
                    })
                )
            ));
        yield return new("`JobContinuationOptions.OnlyOnDeletedState`", "True", Throws, run =>
            Done(
                Try(() =>
                    run.Client.ContinueJobWith<Jobs>(
                        run.Waiting(),
                        jobs => jobs.Say(run.Key, ""),
                        JobContinuationOptions.OnlyOnDeletedState
                    )
                        is not null
                )
            )
        );
        yield return new("A call inside a `TransactionScope`", "True True", $"{Throws} True", run =>
        {
            using var scope = new TransactionScope();
            object? inside = Try(() => run.Waiting() is not null);
            using var suppressed = new TransactionScope(TransactionScopeOption.Suppress);
            return Task.FromResult<object?>($"{inside} {run.Waiting() is not null}");
        });
    }

    private static IEnumerable<Scenario> UnsupportedStateChanges()
    {
        yield return new("An `IApplyStateFilter` changes the queue of a new job", "True", Throws, run =>
            Done(Try(() => Steer(run, "move when applied") is not null))
        );
        yield return new(
            "`Requeue` or `Reschedule` of a running job or a waiting continuation",
            "True True",
            $"{Throws} {Throws}",
            async run =>
            {
                string running = await run.RunningAsync();
                string child = run.Client.ContinueJobWith<Jobs>(run.Waiting(), jobs => jobs.Say(run.Key, ""));
                string outcome = $"{Try(() => run.Client.Reschedule(running, Hour))} {Try(() => run.Client.Requeue(child))}";
                run.Trace.Gate.SetResult();
                return outcome;
            }
        );
        yield return new("`Reschedule` of a finished job", "True", Throws, async run =>
        {
            string id = await run.FailedAsync();
            return Try(() => run.Client.Reschedule(id, Hour));
        });
        yield return new(
            "`ChangeState` to another queue, or to a state other than Enqueued, Scheduled and Deleted",
            "True True",
            $"{Throws} {Throws}",
            run =>
                Done(
                    $"{Try(() => run.Client.ChangeState(run.Waiting(), new EnqueuedState("unserved")))} "
                        + Try(() => run.Client.ChangeState(run.Waiting(), new SucceededState(null, 0, 0)))
                )
        );
    }

    private static Task<object?> Done(object? outcome) => Task.FromResult(outcome);

    private static bool Commit(IStorageConnection connection, Action<IWriteOnlyTransaction> write)
    {
        using IWriteOnlyTransaction transaction = connection.CreateWriteTransaction();
        write(transaction);
        transaction.Commit();
        return true;
    }
}
