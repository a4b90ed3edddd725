using System.Diagnostics;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using RaftQueue.Client;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Storage;

namespace RaftQueue.Embedded;

/// <summary>
/// Ties the node to the application. The node starts when the client's settings are first read, which the host does before it
/// starts any service. That can be earlier, because Hangfire applications add their recurring jobs before they run the host.
/// </summary>
internal sealed partial class NodeLifetime(
    string directory,
    RaftQueueNodeOptions options,
    ILoggerFactory loggers,
    IHostApplicationLifetime application
) : IHostedLifecycleService, IHealthCheck, IDisposable
{
    private static readonly TimeSpan LockRetryInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan DirectoryCheckInterval = TimeSpan.FromSeconds(1);

    private readonly ILogger _logger = loggers.CreateLogger("RaftQueue.Node");
    private readonly Lock _starting = new();
    private volatile EmbeddedNode? _node;

    private bool HasData => File.Exists(Path.Combine(directory, "identity"));

    /// <summary>Points the client at the node, unless the settings are meant for a cluster. Blocks until it is ready.</summary>
    public void Connect(RaftQueueClientOptions settings)
    {
        if (settings is { Servers.Count: 0, Token: null, Errors.Count: 0 })
        {
            lock (_starting)
                _node ??= Start();
            (settings.Servers, settings.Token) = ([_node.Address], _node.Token);
            settings.MaxBatchBytes = EmbeddedNode.MaxBodyBytes / 8 * 7;
        }
        else if (settings.Servers.Count > 0 && HasData)
        {
            throw new InvalidOperationException(
                $"The connection '{options.ConnectionName}' names a cluster, so the jobs in '{directory}' would never run. "
                    + "Move them with 'raftqueue backup --from' and 'raftqueue restore', and then rename or delete the directory."
            );
        }
    }

    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default) =>
        Task.FromResult(
            _node?.Node switch
            {
                null => HealthCheckResult.Healthy("The application does not run a node."),
                { Problem: not NodeProblem.None and var problem } => HealthCheckResult.Unhealthy(
                    $"The node is not ready: {problem}."
                ),
                var node when node.Status().IsDiskFull => HealthCheckResult.Degraded(
                    $"The disk of '{directory}' is full, so new jobs are rejected."
                ),
                _ => HealthCheckResult.Healthy(),
            }
        );

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => _node?.StopAsync() ?? Task.CompletedTask;

    public void Dispose() => _node?.Dispose();

    private EmbeddedNode Start()
    {
        long startedAt = Stopwatch.GetTimestamp();
        for (bool isFirst = true; ; isFirst = false)
        {
            try
            {
                var node = EmbeddedNode.Start(directory, options, loggers, application.ApplicationStopping);
                LogStarted(_logger, directory);
                _ = WatchAsync(node);
                return node;
            }
            catch (NodeStartException failure)
            {
                if (
                    failure.InnerException is not DirectoryInUseException
                    || Stopwatch.GetElapsedTime(startedAt) >= options.LockTimeout
                )
                    throw new InvalidOperationException(
                        $"RaftQueue's node cannot start. {failure.Message}. {Advice(failure)}",
                        failure
                    );
            }

            if (isFirst)
                LogWaiting(_logger, directory, options.LockTimeout);
            application.ApplicationStopping.WaitHandle.WaitOne(LockRetryInterval);
            application.ApplicationStopping.ThrowIfCancellationRequested();
        }
    }

    private string Advice(NodeStartException failure) =>
        failure.InnerException switch
        {
            DirectoryInUseException => "Only one instance can run the node. Stop the old instance before you start the new one, "
                + $"or set the connection string '{options.ConnectionName}' to share a cluster. In tests, call AddTestQueue.",
            StorageCorruptedException => "Keep the directory. Restore a backup, or save the readable jobs with "
                + "'raftqueue backup --from' and restore those.",
            DiskException => "Check that the directory is writable, and that its disk has free space.",
            _ => "",
        };

    /// <summary>A failed sync must not be retried, so the node is not restarted within this process.</summary>
    private async Task WatchAsync(EmbeddedNode node)
    {
        // A deployment can delete the directory, and writes to its open files would still succeed.
        while (!node.Ended.IsCompleted && HasData)
            await Task.WhenAny(node.Ended, Task.Delay(DirectoryCheckInterval)).ConfigureAwait(false);
        Exception? failure = node.Ended.IsCompleted
            ? await node.Ended.ConfigureAwait(false)
            : new DirectoryNotFoundException("The data directory was deleted or moved.");
        if (failure is null)
            return;
        LogFailed(_logger, failure, directory);
        Environment.ExitCode = 1;
        Task stopped = node.StopAsync(); // No job may be confirmed while the application shuts down.
        application.StopApplication();
        await stopped.ConfigureAwait(false);
    }

    [LoggerMessage(LogLevel.Information, "Jobs are stored in {Directory}, without replication. Keep it across deployments.")]
    private static partial void LogStarted(ILogger logger, string directory);

    [LoggerMessage(LogLevel.Warning, "Another instance is using {Directory}. Waiting up to {Timeout} for it to stop.")]
    private static partial void LogWaiting(ILogger logger, string directory, TimeSpan timeout);

    [LoggerMessage(LogLevel.Critical, "The node in {Directory} has failed, so the application is stopping.")]
    private static partial void LogFailed(ILogger logger, Exception exception, string directory);
}
