using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using RaftQueue.Client;

namespace RaftQueue.Extensions.Hosting;

/// <summary>
/// The worker of one queue. It dispatches jobs to their handlers, logs failures, and restarts itself after any error.
/// </summary>
internal sealed class QueueWorker(
    RaftQueueClient client,
    JobHandlers handlers,
    IServiceProvider services,
    FailingQueues failingQueues,
    ClientDeclarations declarations,
    ILogger logger,
    CancellationToken hostStopping
)
{
    private static readonly TimeSpan RestartDelay = TimeSpan.FromSeconds(30);

    private readonly WorkerOptions _options = WorkerOptionsFactory.Create(handlers, services);
    private readonly RecentMessages _errors = new();
    private readonly ConcurrentDictionary<string, bool> _unknownTypes = new(StringComparer.Ordinal);

    public async Task RunAsync(CancellationToken stoppingToken, CancellationToken abortToken)
    {
        await declarations.WaitBeforeLeasingAsync(handlers.Queue, handlers.Limits, stoppingToken).ConfigureAwait(false);
        while (!stoppingToken.IsCancellationRequested)
        {
            try
            {
                WorkerOptions options = _options with
                {
                    OnError = LogError + _options.OnError,
                    OnFinished = LogFinished + _options.OnFinished,
                    OnLeaseRequest = TrackLeaseRequest,
                    HostStopping = hostStopping,
                };
                logger.LogInformation(
                    "Processing queue {Queue} with concurrency {Concurrency}",
                    handlers.Queue,
                    options.Concurrency
                );
                await new Worker(client, options, HandleAsync).RunAsync(stoppingToken, abortToken).ConfigureAwait(false);
                return;
            }
            catch (Exception exception)
            {
                // Log the error and restart the worker. An unhandled exception would stop the whole application, and a worker
                // that exited silently could go unnoticed.
                failingQueues[handlers.Queue] = exception;
                logger.LogError(exception, "The worker for queue {Queue} failed and will restart in 30 seconds", handlers.Queue);
                await Task.Delay(RestartDelay, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    public void LogAbandonedJobs() => WorkerLifetime.LogAbandonedJobs(logger, client, [handlers.Queue]);

    private async Task<JobOutcome> HandleAsync(RunningJob running, CancellationToken cancellationToken)
    {
        if (handlers.Find(running.Job.Type) is not { } handler)
            return ReleaseUnhandled(running.Job);
        if (declarations.FindMissingLimit(running) is { } limit)
            return JobOutcome.ReleaseUnstarted(UnknownJobs.GetReleaseDelay(running.Job), $"The {limit} was not stored yet.");
        using IDisposable? scope = logger.BeginScope(
            "Job {Queue}/{JobId}, attempt {Attempt}",
            running.Job.Queue,
            running.Job.Id,
            running.Job.Attempt
        );
        return await JobHandlers.HandleAsync(handler, services, running, cancellationToken).ConfigureAwait(false);
    }

    private JobOutcome ReleaseUnhandled(JobInfo job)
    {
        string kind = job.Type is null ? "without a type" : $"of type {job.Type}";
        if (_unknownTypes.TryAdd(job.Type ?? "", true))
        {
            logger.LogWarning(
                "Queue {Queue} has jobs {Type}, but this application has no handler for them, "
                    + "so they are released for other workers. "
                    + "Handled types: {Types}",
                handlers.Queue,
                kind,
                string.Join(", ", handlers.Types)
            );
        }

        return JobOutcome.ReleaseUnstarted(UnknownJobs.GetReleaseDelay(job), $"The worker has no handler for jobs {kind}.");
    }

    private void TrackLeaseRequest(Exception? error)
    {
        if (error is not null)
            failingQueues[handlers.Queue] = error;
        else if (failingQueues.TryRemove(handlers.Queue, out _))
            logger.LogInformation("Leasing from queue {Queue} has recovered", handlers.Queue);
    }

    private void LogError(RaftQueueException error)
    {
        LogLevel level =
            error.Status is >= 400 and < 500 and not 429 || error.Code == JobRun.StuckCode ? LogLevel.Error : LogLevel.Warning;
        if (_errors.ShouldLog(error.Message))
            logger.Log(level, "The worker for queue {Queue} continues after an error: {Error}", handlers.Queue, error.Message);
    }

    private void LogFinished(RunningJob running, JobOutcome outcome, LeaseResult result)
    {
        JobInfo job = running.Job;
        var failure = outcome as JobOutcome.Failure;
        Exception? exception = failure?.Exception;
        if (result.Status != LeaseStatus.Ok)
        {
            logger.LogWarning(
                exception,
                "The outcome of job {Queue}/{JobId} was not confirmed ({Status}). Its lease has ended, "
                    + "and the job may run again elsewhere",
                job.Queue,
                job.Id,
                result.Status
            );
        }
        else if (failure is not null && running.IsCancelRequested)
        {
            logger.LogInformation("Job {Queue}/{JobId} was cancelled while running", job.Queue, job.Id);
        }
        else if (failure is not null && running.IsPermanentFailure(failure))
        {
            logger.LogError(
                exception,
                "Job {Queue}/{JobId} is dead, attempt {Attempt}: {Error}",
                job.Queue,
                job.Id,
                job.Attempt,
                exception?.Message ?? failure.Error
            );
        }
        else if (failure is not null)
        {
            logger.LogWarning(
                exception,
                "Job {Queue}/{JobId} failed and will be retried, attempt {Attempt}, failure {Failures} of {MaxAttempts}: {Error}",
                job.Queue,
                job.Id,
                job.Attempt,
                running.FailuresSinceProgress + 1,
                job.MaxAttempts,
                exception?.Message ?? failure.Error
            );
        }
    }
}
