using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using RaftQueue.Client;

namespace RaftQueue.Extensions.Hosting;

/// <summary>Runs one worker for each queue that has handlers, for the lifetime of the application.</summary>
internal sealed class JobWorkers(
    RaftQueueClient client, IEnumerable<JobHandlers.Registration> registrations, IServiceProvider services, RefusedQueues refused,
    IOptions<HostOptions> host, ILogger<JobWorkers> logger)
    : IHostedService, IDisposable
{
    /// <summary>Running jobs are cancelled this long before the shutdown timeout, which leaves time to release them.</summary>
    private static readonly TimeSpan HandBackTime = TimeSpan.FromSeconds(3);

    private readonly CancellationTokenSource _stop = new();
    private readonly CancellationTokenSource _abort = new();
    private Task _working = Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken)
    {
        _working = Task.WhenAll(JobHandlers.Of(registrations).Select(handlers => new QueueWorker(client, handlers, services, refused, logger))
            .Select(worker => Task.Run(() => worker.RunAsync(_stop.Token, _abort.Token), CancellationToken.None)));
        return Task.CompletedTask;
    }

    /// <summary>
    /// Stops leasing and waits for running jobs. Shortly before the shutdown timeout, the remaining jobs are cancelled and
    /// released.
    /// </summary>
    public async Task StopAsync(CancellationToken cancellationToken)
    {
        TimeSpan patience = host.Value.ShutdownTimeout;
        _abort.CancelAfter(patience > HandBackTime * 2 ? patience - HandBackTime : patience / 2);
        await _stop.CancelAsync().ConfigureAwait(false);
        await Task.WhenAny(_working, Task.Delay(Timeout.InfiniteTimeSpan, cancellationToken)).ConfigureAwait(false);
        if (_working.IsCompleted) await _working.ConfigureAwait(false);
    }

    public void Dispose()
    {
        _stop.Dispose();
        _abort.Dispose();
    }
}
