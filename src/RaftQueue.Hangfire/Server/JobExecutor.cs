using System.Collections.Concurrent;
using Hangfire;
using Hangfire.Common;
using Hangfire.Server;
using Hangfire.States;
using Hangfire.Storage;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using RaftQueue.Client;
using RaftQueue.Extensions.Hosting;
using HangfireWorker = Hangfire.Server.Worker;

namespace RaftQueue.Hangfire;

/// <summary>
/// Runs a leased job through Hangfire's own worker, so that activation, filters and retries behave as they do with any storage,
/// and translates the state that the job ends in to the outcome of the lease.
/// </summary>
internal sealed class JobExecutor
{
    private readonly ConcurrentDictionary<string, bool> _warnings = new(StringComparer.Ordinal);

    /// <summary>Hangfire caches a string for each execution id forever, so all jobs of a server share one.</summary>
    private readonly Guid _executionId = Guid.NewGuid();

    private readonly RaftQueueStorage _storage;
    private readonly BackgroundJobServerOptions _options;
    private readonly IJobFilterProvider _filters;
    private readonly HangfireWorker _worker;
    private readonly ILogger _logger;

    public JobExecutor(RaftQueueStorage storage, BackgroundJobServerOptions options, IServiceProvider services, ILogger logger)
    {
        _storage = storage;
        _options = options;
        _logger = logger;
        _filters = options.FilterProvider ?? services.GetService<IJobFilterProvider>() ?? JobFilterProviders.Providers;
        JobActivator activator = options.Activator ?? services.GetService<JobActivator>() ?? JobActivator.Current;
        IBackgroundJobPerformer performer = services.GetService<IBackgroundJobPerformer>()
            ?? new BackgroundJobPerformer(_filters, activator, options.TaskScheduler);
        _worker = new HangfireWorker(
            options.Queues,
            new AbortingPerformer(performer),
            services.GetService<IBackgroundJobStateChanger>() ?? new BackgroundJobStateChanger(_filters)
        );
        ServerId = $"{options.ServerName ?? Environment.MachineName}:{Environment.ProcessId}";
    }

    public string ServerId { get; }

    public async Task<JobOutcome> HandleAsync(JobRun run, CancellationToken cancellationToken)
    {
        JobPayload? payload = JobPayload.Parse(run.Job.Payload?.Text);
        JobData data = StoredJob.DataOf(run.Job, payload);
        if (payload is null || data.LoadException is not null)
            return ReleaseUnloadable(run.Job, payload, data.LoadException.InnerException!);
        var leased = new LeasedJob(run, payload, data);
        using IDisposable capture = JobLoggerProvider.BeginCapture(run);
        _storage.Running[leased.JobId] = leased;
        try
        {
            await ExecuteOnOwnThreadAsync(leased, cancellationToken).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested && !leased.IsAborted)
        {
            return JobOutcome.Release(reason: leased.Parameters.AppendTo("The application is stopping."));
        }
        finally
        {
            _storage.Running.TryRemove(KeyValuePair.Create(leased.JobId, leased));
        }

        // A failure turns the cancellation request of a deleted job into its final state.
        return leased.IsAborted ? JobOutcome.Failed("cancelled") : await OutcomeOfAsync(leased).ConfigureAwait(false);
    }

    /// <summary>Hangfire blocks a thread until the job has finished, even if the method is asynchronous.</summary>
    private Task ExecuteOnOwnThreadAsync(LeasedJob leased, CancellationToken cancellationToken)
    {
        var finished = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var thread = new Thread(Execute) { IsBackground = true, Name = "Hangfire job" };
        _options.WorkerThreadConfigurationAction?.Invoke(thread);
        thread.Start();
        return finished.Task;

        void Execute()
        {
            try
            {
                leased.RunClientFilters(_storage, _filters);
                LeasedJob.OfThread = leased;
                var properties = new Dictionary<string, object>(StringComparer.Ordinal);
                if (leased.LastChange is null)
                    _worker.Execute(
                        new(ServerId, _storage, properties, _executionId, cancellationToken, cancellationToken, default)
                    );
                finished.SetResult();
            }
            catch (Exception exception)
            {
                finished.SetException(exception);
            }
        }
    }

    private async Task<JobOutcome> OutcomeOfAsync(LeasedJob leased)
    {
        StateChange change = leased.LastChange!;
        IState state = change.State!;
        FailedState? failure = change.Traversed.Append(state).OfType<FailedState>().LastOrDefault();
        string text = leased.Parameters.AppendTo(failure?.Exception.ToString() ?? state.Reason ?? state.Name);
        WarnOfIgnoredSettings(leased.Job, change);
        return state switch
        {
            SucceededState => JobOutcome.Done(ResultOf(state)),
            FailedState => JobOutcome.Dead(text),
            DeletedState => await DeleteAsync(leased.Job, text).ConfigureAwait(false),
            EnqueuedState or ScheduledState => failure is null
                ? JobOutcome.Release(StateChange.DelayOf(state), text)
                : JobOutcome.Failed(text, StateChange.DelayOf(state)),
            ProcessingState => JobOutcome.Failed(leased.Parameters.AppendTo("The job threw a JobAbortedException.")),
            _ => JobOutcome.Dead($"{Unsupported.State(state.Name, "after a job has run").Message}\n{failure?.Exception}"),
        };
    }

    private static JsonText? ResultOf(IState succeeded) =>
        !succeeded.SerializeData().TryGetValue("Result", out string? result) ? (JsonText?)null
        : JobPayload.IsJson(result) ? JsonText.Parse(result)
        : JsonText.FromString(result);

    /// <summary>A lease cannot end in a cancellation, but any failure does once a cancellation has been requested.</summary>
    private async Task<JobOutcome> DeleteAsync(QueueJob job, string reason)
    {
        try
        {
            await _storage.Client.CancelAsync(job.Id).ConfigureAwait(false);
        }
        catch (RaftQueueException exception)
        {
            _logger.LogWarning("Job {JobId} could not be deleted and fails instead: {Error}", job.Id, exception.Message);
        }

        return JobOutcome.Dead(reason);
    }

    /// <summary>The job has already run when a filter makes these requests, so failing it would do more harm.</summary>
    private void WarnOfIgnoredSettings(QueueJob job, StateChange change)
    {
        if (change.ExpireIn is { } expireIn && expireIn != _storage.JobExpirationTimeout)
            WarnOnce(job, "A state filter cannot change the JobExpirationTimeout. Use WithJobExpirationTimeout on the storage.");
        if (change.Queue is { } queue && queue != job.Queue && queue != EnqueuedState.DefaultQueue)
            WarnOnce(job, $"A state filter cannot move a job to another queue, so it is retried in {job.Queue}.");
    }

    /// <summary>
    /// Leaves a job to a worker that can run it, such as a newer version of the application or another handler.
    /// </summary>
    private JobOutcome ReleaseUnloadable(QueueJob job, JobPayload? payload, Exception cause)
    {
        string reason = $"The worker cannot load the job, and releases it for other workers: {cause.Message}";
        WarnOnce(job, reason, key: "unloadable");
        return JobOutcome.Release(QueueWorker.GetReleaseDelay(job), new JobParameters(job, payload).AppendTo(reason));
    }

    private void WarnOnce(QueueJob job, string message, string? key = null)
    {
        if (_warnings.TryAdd($"{job.Type} {key ?? message}", true))
            _logger.LogWarning("Jobs of type {Type} in queue {Queue}: {Message}", job.Type, job.Queue, message);
    }

    /// <summary>Reports a deleted job as aborted, because Hangfire would log its cancellation as a shutdown.</summary>
    private sealed class AbortingPerformer(IBackgroundJobPerformer inner) : IBackgroundJobPerformer
    {
        public object Perform(PerformContext context)
        {
            try
            {
                return inner.Perform(context);
            }
            catch (OperationCanceledException) when (context.Connection is StorageConnection { Leased.IsAborted: true })
            {
                throw new JobAbortedException();
            }
        }
    }
}
