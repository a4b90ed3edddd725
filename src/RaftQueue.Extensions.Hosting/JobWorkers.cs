using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using RaftQueue.Client;

namespace RaftQueue.Extensions.Hosting;

/// <summary>Runs one worker for each queue that has handlers, for the lifetime of the application.</summary>
internal sealed class JobWorkers(
    RaftQueueClient client,
    IEnumerable<JobHandlers.Registration> registrations,
    IServiceProvider services,
    FailingQueues failingQueues,
    IOptions<HostOptions> host,
    ILogger<JobWorkers> logger
) : IHostedService, IDisposable
{
    /// <summary>Running jobs are cancelled this long before the shutdown timeout, which leaves time to release them.</summary>
    private static readonly TimeSpan ReleaseTime = TimeSpan.FromSeconds(3);

    private readonly CancellationTokenSource _stop = new();
    private readonly CancellationTokenSource _abort = new();
    private Task _workers = Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken)
    {
        _workers = Task.WhenAll(
            JobHandlers
                .Of(registrations)
                .Select(handlers => new QueueWorker(client, handlers, services, failingQueues, logger))
                .Select(worker => Task.Run(() => worker.RunAsync(_stop.Token, _abort.Token), CancellationToken.None))
        );
        return Task.CompletedTask;
    }

    /// <summary>
    /// Stops leasing and waits for running jobs. Shortly before the shutdown timeout, the remaining jobs are cancelled and
    /// released.
    /// </summary>
    public async Task StopAsync(CancellationToken cancellationToken)
    {
        TimeSpan shutdownTimeout = host.Value.ShutdownTimeout;
        _abort.CancelAfter(shutdownTimeout > ReleaseTime * 2 ? shutdownTimeout - ReleaseTime : shutdownTimeout / 2);
        await _stop.CancelAsync().ConfigureAwait(false);
        await Task.WhenAny(_workers, Task.Delay(Timeout.InfiniteTimeSpan, cancellationToken)).ConfigureAwait(false);
        if (_workers.IsCompleted)
            await _workers.ConfigureAwait(false);
    }

    public void Dispose()
    {
        _stop.Dispose();
        _abort.Dispose();
    }
}
