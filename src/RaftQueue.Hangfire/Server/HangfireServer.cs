using Hangfire;
using Hangfire.Server;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using RaftQueue.Client;
using RaftQueue.Client.Leases;
using RaftQueue.Client.Workers;
using RaftQueue.Extensions.Hosting;
using QueueClientWorker = RaftQueue.Client.Workers.Worker;

namespace RaftQueue.Hangfire;

/// <summary>Leases the jobs of a Hangfire server's queues while the application runs.</summary>
internal sealed class HangfireServer : IHostedLifecycleService, IFrameworkWorker, IDisposable
{
    private static readonly TimeSpan RestartDelay = TimeSpan.FromSeconds(2);

    private readonly WorkerLifetime _lifetime;
    private readonly RecentMessages _errors = new();
    private readonly RaftQueueStorage _storage;
    private readonly BackgroundJobServerOptions _options;
    private readonly IServiceProvider _services;
    private readonly FailingQueues _failingQueues;
    private readonly JobExecutor _executor;
    private readonly ILogger _logger;

    public HangfireServer(RaftQueueStorage storage, BackgroundJobServerOptions options, IServiceProvider services)
    {
        UnsupportedExtensions.ThrowIfConfigured();
        if (services.GetService<IBackgroundProcess>() is { } process)
        {
            throw Unsupported.Feature(
                $"background processes ({process.GetType().Name})",
                "Turn the process into a BackgroundService, and register it with AddHostedService."
            );
        }

        _lifetime = new WorkerLifetime(services.GetRequiredService<IHostApplicationLifetime>());
        _storage = storage;
        _options = options;
        _services = services;
        _failingQueues = services.GetRequiredKeyedService<FailingQueues>(storage.ClientName);
        _logger = services.GetRequiredService<ILoggerFactory>().CreateLogger("RaftQueue.Hangfire");
        _executor = new JobExecutor(storage, options, services, _logger);
        if (OptionsWithoutEffect(options) is [_, ..] names)
            _logger.LogWarning(
                "These server options have no effect, because the cluster does their work: {Options}",
                string.Join(", ", names)
            );
    }

    public required WorkerOptions WorkerOptions { get; init; }

    private string QueueNames => string.Join(", ", _options.Queues);

    public bool Accepts(JobInfo job) =>
        _options.Queues.Contains(job.Queue, StringComparer.Ordinal) && StoredJob.DataOf(job).LoadException is null;

    public Task<JobOutcome> HandleAsync(RunningJob running, CancellationToken cancellationToken) =>
        _executor.HandleAsync(running, cancellationToken);

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Running jobs are cancelled after the stop timeout, or in time for the host's own timeout.</summary>
    public Task StartAsync(CancellationToken cancellationToken)
    {
        // A test queue passes jobs to this server itself.
        if (ClientRegistry.IsReplaced(_services))
            return Task.CompletedTask;
        TimeSpan grace = WorkerLifetime.GracePeriodWithin(
            _services.GetRequiredService<IOptions<HostOptions>>().Value.ShutdownTimeout
        );
        if (
            _options.StopTimeout != Timeout.InfiniteTimeSpan
            && (grace == Timeout.InfiniteTimeSpan || _options.StopTimeout < grace)
        )
            grace = _options.StopTimeout;
        _lifetime.RunWhenStarted(grace, RunAsync);
        return Task.CompletedTask;
    }

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public async Task StoppingAsync(CancellationToken cancellationToken)
    {
        if (await _lifetime.StopAsync(_options.ShutdownTimeout, cancellationToken).ConfigureAwait(false))
            return;
        _logger.LogWarning(
            "Jobs of queues {Queues} have not stopped in time, and run again when their leases expire",
            QueueNames
        );
        WorkerLifetime.LogAbandonedJobs(_logger, _storage.Client, _options.Queues);
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public void Dispose()
    {
        _lifetime.Dispose();
        _executor.Dispose();
    }

    private static string[] OptionsWithoutEffect(BackgroundJobServerOptions options)
    {
        var defaults = new BackgroundJobServerOptions();
        (string Name, Func<BackgroundJobServerOptions, object?> Read)[] settings =
        [
            (nameof(options.SchedulePollingInterval), each => each.SchedulePollingInterval),
            (nameof(options.MaxDegreeOfParallelismForSchedulers), each => each.MaxDegreeOfParallelismForSchedulers),
            (nameof(options.IsLightweightServer), each => each.IsLightweightServer),
            (nameof(options.TimeZoneResolver), each => each.TimeZoneResolver),
            (nameof(options.HeartbeatInterval), each => each.HeartbeatInterval),
            (nameof(options.ServerCheckInterval), each => each.ServerCheckInterval),
            (nameof(options.ServerTimeout), each => each.ServerTimeout),
        ];
        return [.. settings.Where(each => !Equals(each.Read(options), each.Read(defaults))).Select(each => each.Name)];
    }

    private async Task RunAsync(CancellationToken stop, CancellationToken abort)
    {
        WorkerOptions options = WorkerOptions with
        {
            Name = _executor.ServerId,
            // The worker detects a deleted job from the response to a lease extension.
            ExtendInterval = _options.CancellationCheckInterval > TimeSpan.Zero ? _options.CancellationCheckInterval : null,
            // Most methods have no token, and Hangfire lets them run to their end after a deletion.
            MayIgnoreCancelRequests = true,
            OnError = LogError,
            OnFinished = OnFinished,
            OnLeaseRequest = TrackHealth,
            AcceptsLateSuccess = true,
        };
        var declarations = ClientDeclarations.Of(_services, _storage.ClientName);
        await Task.WhenAll(_options.Queues.Select(queue => declarations.WaitBeforeLeasingAsync(queue, limits: [], stop)))
            .ConfigureAwait(false);
        _logger.LogInformation("Processing queues {Queues} with {Workers} workers", QueueNames, options.Concurrency);
        JobHandler handler = _storage.Leases.Track(_executor.ServerId, HandleAsync);
        _storage.Servers.OnStarted(options);
        while (!stop.IsCancellationRequested)
        {
            try
            {
                await _storage.Locks.DefineAsync(stop).ConfigureAwait(false);
                await new QueueClientWorker(_storage.Client, options, handler).RunAsync(stop, abort).ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (stop.IsCancellationRequested)
            {
                break;
            }
            catch (Exception exception)
            {
                TrackHealth(exception);
                LogError(exception);
                await Task.Delay(RestartDelay, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }

        _storage.Servers.OnStopped(options.Name);
    }

    private void TrackHealth(Exception? error)
    {
        if (error is not null)
            _failingQueues[QueueNames] = error;
        else if (_failingQueues.TryRemove(QueueNames, out _))
            _logger.LogInformation("Leasing from queues {Queues} has recovered", QueueNames);
    }

    private void LogError(Exception error)
    {
        LogLevel level = error is RaftQueueException { Status: 0 or 429 or >= 500, Code: not JobRun.StuckCode }
            ? LogLevel.Warning
            : LogLevel.Error;
        if (_errors.ShouldLog(error.Message))
            _logger.Log(level, "The server for queues {Queues} continues after an error: {Error}", QueueNames, error.Message);
    }

    private void OnFinished(RunningJob running, JobOutcome outcome, LeaseResult result)
    {
        _storage.Leases.OnReported(running.Job);
        if (result.Status != LeaseStatus.Ok)
            _logger.LogWarning(
                "The outcome of job {JobId} was not confirmed ({Status}), so it may run again",
                running.Job.Id,
                result.Status
            );
    }
}
