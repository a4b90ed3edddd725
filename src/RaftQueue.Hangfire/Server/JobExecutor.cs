using System.Collections.Concurrent;
using Hangfire;
using Hangfire.Common;
using Hangfire.Server;
using Hangfire.States;
using Hangfire.Storage;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using RaftQueue.Client;
using RaftQueue.Client.Workers;
using RaftQueue.Extensions.Hosting;
using HangfireWorker = Hangfire.Server.Worker;

namespace RaftQueue.Hangfire;

/// <summary>
/// Runs a leased job through Hangfire's own worker, so that activation, filters and retries behave as they do with any storage,
/// and translates the state that the job ends in to the outcome of the lease.
/// </summary>
internal sealed class JobExecutor : IDisposable
{
    /// <summary>
    /// How long a run of a recurring job waits for a worker that can load it. A recurring job whose method was removed keeps
    /// firing, so without a limit the workers would lease and release ever more of its runs.
    /// </summary>
    private static readonly TimeSpan UnloadableRunLifetime = TimeSpan.FromHours(1);

    /// <summary>The longest interval at which a continuation checks its failed parent.</summary>
    private static readonly TimeSpan MaxParentCheckInterval = TimeSpan.FromMinutes(1);

    private readonly ConcurrentDictionary<string, bool> _warnings = new(StringComparer.Ordinal);

    /// <summary>Hangfire caches a string for each execution id forever, so all jobs of a server share one.</summary>
    private readonly Guid _executionId = Guid.NewGuid();

    private readonly RaftQueueStorage _storage;
    private readonly JobThreads _threads;
    private readonly IJobFilterProvider _filters;
    private readonly HangfireWorker _worker;
    private readonly ILogger _logger;

    public JobExecutor(RaftQueueStorage storage, BackgroundJobServerOptions options, IServiceProvider services, ILogger logger)
    {
        _storage = storage;
        _threads = new JobThreads(options.WorkerThreadConfigurationAction);
        _logger = logger;
        _filters = options.FilterProvider ?? services.GetService<IJobFilterProvider>() ?? JobFilterProviders.Providers;
        JobActivator activator = options.Activator ?? services.GetService<JobActivator>() ?? JobActivator.Current;
        var guarded = new OutcomeGuard(_filters, logger);
        IBackgroundJobPerformer performer = services.GetService<IBackgroundJobPerformer>()
            ?? new BackgroundJobPerformer(guarded, activator, options.TaskScheduler);
        _worker = new HangfireWorker(
            options.Queues,
            new LeasedPerformer(performer),
            new FailFastStateChanger(
                services.GetService<IBackgroundJobStateChanger>() ?? new BackgroundJobStateChanger(guarded),
                logger
            )
        );
        ServerId = $"{options.ServerName ?? Environment.MachineName}:{Environment.ProcessId}:{_executionId.ToString("N")[..8]}";
    }

    /// <summary>Unique even among containers with the same name and process id, so that a server knows its leases.</summary>
    public string ServerId { get; }

    public async Task<JobOutcome> HandleAsync(RunningJob running, CancellationToken cancellationToken)
    {
        if (UncommittedJob.Is(running.Job))
            return await DeleteAsync(running.Job, "The call that created the job did not complete.").ConfigureAwait(false);
        JobPayload? payload = JobPayload.Parse(running.Job.Payload?.Text);
        JobData data = StoredJob.DataOf(running.Job, payload);
        if (data.LoadException is not null && payload?.HasKnownMethod() == true)
            return FailUnreadable(running, payload, data.LoadException.InnerException!);
        if (payload is null || data.LoadException is not null)
            return ReleaseUnloadable(running, payload, data.LoadException!.InnerException!);
        var leased = new LeasedJob(running, payload, data, cancellationToken);
        if (await CheckParentAsync(leased, data.Job).ConfigureAwait(false) is { } withoutRun)
            return withoutRun;
        using IDisposable capture = JobLoggerProvider.BeginCapture(running);
        _storage.Running[leased.JobId] = leased;
        try
        {
            await _threads.RunAsync(() => Execute(leased, cancellationToken)).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested && !leased.IsAborted)
        {
            return JobOutcome.Release(reason: leased.SaveParametersWith("The application is stopping."));
        }
        catch (Exception exception) when (leased.LastChange is null && !leased.IsAborted)
        {
            // A filter has thrown before the job started. The next attempt needs the parameters to run that filter again.
            return JobOutcome.Failed(leased.SaveParametersWith(exception.ToString()));
        }
        finally
        {
            _storage.Running.TryRemove(KeyValuePair.Create(leased.JobId, leased));
        }

        // A failure turns the cancellation request of a deleted job into its final state.
        return leased.IsAborted ? JobOutcome.Failed("cancelled") : await OutcomeOfAsync(leased).ConfigureAwait(false);
    }

    public void Dispose() => _threads.Dispose();

    /// <summary>Returns the outcome of a continuation that must not run, or null if the job may run.</summary>
    private async Task<JobOutcome?> CheckParentAsync(LeasedJob leased, HangfireJob call)
    {
        if (leased.Job.Dependencies is not [var parent])
            return null;
        if (
            parent.Result == JobParameters.DiscardedResult
            && call.Method.GetParameters().Any(each => each.IsDefined(typeof(FromResultAttribute), inherit: true))
        )
        {
            return JobOutcome.Dead(
                leased.SaveParametersWith(
                    $"[FromResult] needs the result of job {parent.Id}, which the cluster rejected. Keep large results in your "
                        + "database and return their id, or raise the setting Limits:ResultBytes on all nodes."
                )
            );
        }

        string reason = $"The job waits until its parent {parent.Id} has succeeded or been deleted.";
        try
        {
            if (!await Continuations.MustWaitAsync(_storage.Client, leased.Job).ConfigureAwait(false))
                return null;
        }
        catch (RaftQueueException exception)
        {
            string problem = exception.IsAccessDenied
                ? "To detect that a failed parent was deleted, the worker's token needs the role read for the parent's queue."
                : $"The parent could not be read ({exception.Code}).";
            WarnOnce(leased.Job, problem);
            reason += $" {problem}";
        }

        TimeSpan delay = UnknownJobs.GetReleaseDelay(leased.Job);
        return JobOutcome.ReleaseUnstarted(
            delay < MaxParentCheckInterval ? delay : MaxParentCheckInterval,
            leased.SaveParametersWith(reason)
        );
    }

    /// <summary>Hangfire blocks a thread until the job has finished, even if the method is asynchronous.</summary>
    private void Execute(LeasedJob leased, CancellationToken cancellationToken)
    {
        LeasedJob.OfThread = leased;
        try
        {
            var properties = new Dictionary<string, object>(StringComparer.Ordinal);
            if (leased.RunMissedFilters(_storage, _filters))
                _worker.Execute(new(ServerId, _storage, properties, _executionId, cancellationToken, cancellationToken, default));
        }
        finally
        {
            LeasedJob.OfThread = null;
        }
    }

    private async Task<JobOutcome> OutcomeOfAsync(LeasedJob leased)
    {
        StateChange change = leased.LastChange!;
        IState state = change.State!;
        WarnOfIgnoredSettings(leased.Job, change);
        if (state is SucceededState)
            return await SucceedAsync(leased, ResultOf(state)).ConfigureAwait(false);
        FailedState? failure = change.Traversed.Append(state).OfType<FailedState>().LastOrDefault();
        string text = leased.SaveParametersWith(
            failure?.Exception.ToString() ?? state.Reason ?? state.Name,
            (state as DeletedState)?.ExceptionInfo
        );
        return state switch
        {
            FailedState => JobOutcome.Dead(text),
            DeletedState => await DeleteAsync(leased.Job, text).ConfigureAwait(false),
            EnqueuedState or ScheduledState => failure is null
                ? JobOutcome.Release(StateChange.DelayOf(state), text)
                : JobOutcome.Failed(text, StateChange.DelayOf(state)),
            ProcessingState => JobOutcome.Failed(leased.SaveParametersWith("The job threw a JobAbortedException.")),
            _ => JobOutcome.Dead($"{Unsupported.State(state.Name, "after a job has running").Message}\n{failure?.Exception}"),
        };
    }

    private static JsonText? ResultOf(IState succeeded)
    {
        if (!succeeded.SerializeData().TryGetValue("Result", out string? serialized))
            return null;
        string result = JobPayload.ToUnicode(serialized);
        return JobPayload.IsJson(result) ? JsonText.Parse(result) : JsonText.FromString(result);
    }

    /// <summary>
    /// An ack cannot carry the parameters that state filters have set. It yields, because another process may have deleted the
    /// job since the last extension.
    /// </summary>
    private async Task<JobOutcome> SucceedAsync(LeasedJob leased, JsonText? result)
    {
        await leased.SaveParametersAsync(_storage.Client).ConfigureAwait(false);
        return new JobOutcome.Success(result) { FallbackResult = JobParameters.DiscardedResult, YieldsToCancellation = true };
    }

    /// <summary>A lease cannot end in a cancellation, but any failure does once a cancellation has been requested.</summary>
    private async Task<JobOutcome> DeleteAsync(JobInfo job, string reason)
    {
        try
        {
            await _storage.Client.CancelAsync(job.Id).ConfigureAwait(false);
        }
        catch (RaftQueueException exception)
        {
            _logger.LogWarning("Job {JobId} could not be deleted and fails instead: {Error}", job.Id, exception.Message);
            return JobOutcome.Dead(reason);
        }

        try
        {
            using var connection = new StorageConnection(_storage);
            await _threads.RunAsync(() => Continuations.DeleteChildren(connection, job.Id)).ConfigureAwait(false);
        }
        catch (Exception exception)
        {
            _logger.LogWarning(exception, "The continuations of job {JobId} are deleted without their filters", job.Id);
        }

        return JobOutcome.Dead(reason);
    }

    /// <summary>The job has already run when a filter makes these requests, so failing it would do more harm.</summary>
    private void WarnOfIgnoredSettings(JobInfo job, StateChange change)
    {
        if (change.ExpireIn is { } expireIn && expireIn != _storage.JobExpirationTimeout)
            WarnOnce(job, "A state filter cannot change the JobExpirationTimeout. Use WithJobExpirationTimeout on the storage.");
        if (change.Queue is { } queue && queue != job.Queue && queue != EnqueuedState.DefaultQueue)
            WarnOnce(job, $"A state filter cannot move a job to another queue, so it is retried in {job.Queue}.");
    }

    /// <summary>No filter runs without the arguments, so this method applies the number of retries itself.</summary>
    private static JobOutcome FailUnreadable(RunningJob running, JobPayload payload, Exception cause)
    {
        JobInfo job = running.Job;
        string error = new JobParameters(job, payload).SaveWith(running, cause.ToString());
        return job.Failures < job.MaxAttempts - JobCreation.SpareAttempts ? JobOutcome.Failed(error) : JobOutcome.Dead(error);
    }

    /// <summary>
    /// Leaves a job to a worker that can run it, such as a newer version of the application or another handler.
    /// </summary>
    private JobOutcome ReleaseUnloadable(RunningJob running, JobPayload? payload, Exception cause)
    {
        JobInfo job = running.Job;
        var parameters = new JobParameters(job, payload);
        if (
            payload?.Recurring is { } recurring
            && job.Attempts is [.., { Outcome: "released" }, var current]
            && current.StartedAt - job.CreatedAt > UnloadableRunLifetime
        )
        {
            string error = $"No worker can load the recurring job {recurring.Id}. Update or remove it. {cause.Message}";
            return JobOutcome.Dead(parameters.SaveWith(running, error));
        }

        string reason = $"The worker cannot load the job, and releases it for other workers: {cause.Message}";
        WarnOnce(job, reason, key: "unloadable");
        return JobOutcome.ReleaseUnstarted(UnknownJobs.GetReleaseDelay(job), parameters.SaveWith(running, reason));
    }

    private void WarnOnce(JobInfo job, string message, string? key = null)
    {
        if (_warnings.TryAdd($"{job.Type} {key ?? message}", true))
            _logger.LogWarning("Jobs of type {Type} in queue {Queue}: {Message}", job.Type, job.Queue, message);
    }

    /// <summary>
    /// Marks the time in which a job performs. Reports a deleted job as aborted, because Hangfire would log its cancellation as a
    /// shutdown.
    /// </summary>
    private sealed class LeasedPerformer(IBackgroundJobPerformer inner) : IBackgroundJobPerformer
    {
        public object Perform(PerformContext context)
        {
            LeasedJob leased = LeasedJob.OfThread!;
            leased.IsPerforming = true;
            try
            {
                return inner.Perform(context);
            }
            catch (OperationCanceledException) when (leased.IsAborted)
            {
                throw new JobAbortedException();
            }
            finally
            {
                leased.IsPerforming = false;
            }
        }
    }
}
