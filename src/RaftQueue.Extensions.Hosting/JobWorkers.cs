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
    IHostApplicationLifetime application,
    IOptions<HostOptions> host,
    ILogger<JobWorkers> logger
) : IHostedLifecycleService, IDisposable
{
    private readonly WorkerLifetime _lifetime = new(application);
    private QueueWorker[] _workers = [];

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken)
    {
        // No worker starts unless all registrations are valid.
        _workers =
        [
            .. registrations.Select(handler => handler.ClientName).Distinct(StringComparer.Ordinal).SelectMany(CreateWorkers),
        ];
        _lifetime.RunWhenStarted(WorkerLifetime.GracePeriodWithin(host.Value.ShutdownTimeout), (stop, abort) =>
            Task.WhenAll(_workers.Select(worker => worker.RunAsync(stop, abort)))
        );
        return Task.CompletedTask;
    }

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public async Task StoppingAsync(CancellationToken cancellationToken)
    {
        if (await _lifetime.StopAsync(Timeout.InfiniteTimeSpan, cancellationToken).ConfigureAwait(false))
            return;
        logger.LogWarning("Some jobs have not stopped in time. Each loses an attempt when its lease expires");
        foreach (QueueWorker worker in _workers)
            worker.LogAbandonedJobs();
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public void Dispose() => _lifetime.Dispose();

    private IEnumerable<QueueWorker> CreateWorkers(string? clientName)
    {
        RaftQueueClient client = ClientRegistry.Resolve(services, clientName);
        FailingQueues failingQueues = services.GetRequiredKeyedService<FailingQueues>(clientName);
        var declarations = ClientDeclarations.Of(services, clientName);
        foreach (JobHandlers handlers in JobHandlers.Of(registrations, clientName))
        {
            handlers.CheckPayloadTypes(client);
            yield return new QueueWorker(
                client,
                handlers,
                services,
                failingQueues,
                declarations,
                logger,
                application.ApplicationStopping
            );
        }
    }
}
