using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using RaftQueue.Client;

namespace RaftQueue.Extensions.Hosting;

/// <summary>Runs one worker for each queue that has handlers, for the lifetime of the application.</summary>
internal sealed class JobWorkers(
    IEnumerable<JobHandlers.Registration> registrations,
    IServiceProvider services,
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
        // No worker starts unless all registrations are valid.
        QueueWorker[] workers =
        [
            .. registrations.Select(handler => handler.ClientName).Distinct(StringComparer.Ordinal).SelectMany(CreateWorkers),
        ];
        _workers = Task.WhenAll(
            workers.Select(worker => Task.Run(() => worker.RunAsync(_stop.Token, _abort.Token), CancellationToken.None))
        );
        return Task.CompletedTask;
    }

    private IEnumerable<QueueWorker> CreateWorkers(string? clientName)
    {
        RaftQueueClient client = ClientRegistry.Resolve(services, clientName);
        FailingQueues failingQueues = services.GetRequiredKeyedService<FailingQueues>(clientName);
        foreach (JobHandlers handlers in JobHandlers.Of(registrations, clientName))
        {
            handlers.CheckPayloadTypes(client);
            if (handlers.MaxBatchSize > 1)
                _ = QueueWorker.CreateOptions(handlers);
            yield return new QueueWorker(client, handlers, services, failingQueues, logger);
        }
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
