using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using RaftQueue.Client;

namespace RaftQueue.Extensions.Hosting;

/// <summary>
/// Runs workers only while every other hosted service is running, because jobs may depend on any of them: the workers start after
/// the application has started, stop leasing as soon as it is asked to stop, and end before the first service is stopped.
/// </summary>
internal sealed class WorkerLifetime(IHostApplicationLifetime application) : IDisposable
{
    /// <summary>The time that cancelled jobs and the other services have before the host's shutdown timeout.</summary>
    private static readonly TimeSpan ReleaseTime = TimeSpan.FromSeconds(5);

    // Neither source is disposed, because a stop can still be in progress when the host is disposed.
    private readonly CancellationTokenSource _stop = new();
    private readonly CancellationTokenSource _abort = new();
    private RegisteredWaitHandle? _stopSignal;
    private volatile Task _workers = Task.CompletedTask;

    /// <summary>Returns how long running jobs may continue within a host's shutdown timeout. Both can be infinite.</summary>
    public static TimeSpan GracePeriodWithin(TimeSpan shutdownTimeout) =>
        shutdownTimeout == Timeout.InfiniteTimeSpan ? shutdownTimeout
        : shutdownTimeout > ReleaseTime * 2 ? shutdownTimeout - ReleaseTime
        : shutdownTimeout / 2;

    public static void LogAbandonedJobs(ILogger logger, RaftQueueClient client, string[] queues)
    {
        foreach (JobInfo job in ActiveHandlers.JobsOf(client).Where(job => queues.Contains(job.Queue, StringComparer.Ordinal)))
            logger.LogWarning("Job {Queue}/{JobId} is abandoned, because its handler outlasted the shutdown", job.Queue, job.Id);
    }

    /// <summary>Arranges for the workers to run. They never do at design time, or if the application fails to start.</summary>
    /// <param name="run">Receives a token that ends the leasing, and one that cancels the jobs after the grace period.</param>
    public void RunWhenStarted(TimeSpan gracePeriod, Func<CancellationToken, CancellationToken, Task> run) =>
        application.ApplicationStarted.Register(() =>
        {
            int hasBegun = 0;
            void BeginStop()
            {
                if (Interlocked.Exchange(ref hasBegun, 1) == 0)
                    _abort.CancelAfter(gracePeriod);
                _stop.Cancel();
            }

            // Applications delay their stop with callbacks that block, and would delay this one. The handle is set before them.
            CancellationToken stopping = application.ApplicationStopping;
            stopping.Register(BeginStop);
            _stopSignal = ThreadPool.RegisterWaitForSingleObject(
                stopping.WaitHandle,
                (_, _) => BeginStop(),
                state: null,
                Timeout.Infinite,
                executeOnlyOnce: true
            );
            if (!_stop.IsCancellationRequested && !DesignTime.IsActive)
                _workers = Task.Run(() => run(_stop.Token, _abort.Token), CancellationToken.None);
        });

    /// <summary>Stops the workers, and returns whether they have ended within the timeout and before the cancellation.</summary>
    public async Task<bool> StopAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        // A host that is stopped without a signal announces this too late. All workers must stop before the first is awaited.
        application.StopApplication();
        Task workers = _workers;
        await workers.WaitAsync(timeout, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!workers.IsCompleted)
            return false;
        await workers.ConfigureAwait(false);
        return true;
    }

    /// <summary>Cancels the jobs of a host that is disposed without being stopped, because their services are gone.</summary>
    public void Dispose()
    {
        _stopSignal?.Unregister(waitObject: null);
        _stop.Cancel();
        _abort.Cancel();
    }
}
