using System.Diagnostics;
using System.Diagnostics.Metrics;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using RaftQueue.Client;
using RaftQueue.Extensions.Hosting;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Storage;

namespace RaftQueue.Embedded;

/// <summary>
/// Ties the node to the application. The node starts before the other hosted services, or with the client's first request,
/// because Hangfire applications add their recurring jobs before they run the host. Resolving services never starts it.
/// </summary>
internal sealed partial class NodeLifetime(
    NodeDirectory directory,
    RaftQueueNodeOptions options,
    ILoggerFactory loggers,
    IMeterFactory meters,
    IHostApplicationLifetime application
) : IHostedLifecycleService, IHealthCheck, IDisposable
{
    private static readonly TimeSpan LockRetryInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan DirectoryCheckInterval = TimeSpan.FromSeconds(1);

    private readonly ILogger _logger = loggers.CreateLogger("RaftQueue.Node");
    private readonly Lock _gate = new();

    // The source is not disposed, because a stop can still be in progress when the host is disposed.
    private readonly CancellationTokenSource _stop = new();
    private NodeEndpoint? _endpoint;
    private bool _usesCluster;
    private Task? _started;
    private volatile EmbeddedNode? _node;

    /// <summary>
    /// Points the client at the node, unless the settings are meant for a cluster. The host validates them, and so calls this
    /// method, before it starts any service.
    /// </summary>
    public void Connect(RaftQueueClientOptions settings)
    {
        _usesCluster = settings.Servers.Count > 0;
        if (settings is not { Servers.Count: 0, Token: null, Errors.Count: 0 })
            return;
        lock (_gate)
            _endpoint ??= new NodeEndpoint();
        (settings.Servers, settings.Token) = ([_endpoint.Address], _endpoint.Token);
        settings.MaxBatchBytes = EmbeddedNode.MaxBodyBytes / 8 * 7;
        settings.BeforeRequest = StartOnceAsync;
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
                    $"The disk of '{directory.FullPath}' is full, so new jobs are rejected."
                ),
                _ => HealthCheckResult.Healthy(),
            }
        );

    public Task StartingAsync(CancellationToken cancellationToken)
    {
        if (_usesCluster && directory.HasData)
        {
            throw new InvalidOperationException(
                $"The connection '{options.ConnectionName}' names a cluster, so the jobs in '{directory.FullPath}' would never "
                    + "run. Move them with 'raftqueue backup --from' and 'raftqueue restore', and then rename the directory."
            );
        }

        return _endpoint is null || DesignTime.IsActive ? Task.CompletedTask : StartOnceAsync().WaitAsync(cancellationToken);
    }

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public async Task StoppedAsync(CancellationToken cancellationToken)
    {
        // This ends a start in progress and prevents a later one. A failed start was reported to its caller.
        await _stop.CancelAsync().ConfigureAwait(false);
        await StartOnceAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (_node is { } node)
            await node.StopAsync().ConfigureAwait(false);
        _endpoint?.Dispose();
        directory.Release();
    }

    public void Dispose() => StoppedAsync(CancellationToken.None).GetAwaiter().GetResult();

    private Task StartOnceAsync()
    {
        lock (_gate)
            return _started ??= Task.Factory.StartNew(Start, _stop.Token, TaskCreationOptions.LongRunning, TaskScheduler.Default);
    }

    private void Start()
    {
        using var stopping = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token, application.ApplicationStopping);
        directory.Claim();
        try
        {
            if (directory is { IsDeployed: true, HasData: false })
                LogCreating(_logger, directory.FullPath);
            _node = Open(stopping.Token);
        }
        catch
        {
            directory.Release();
            throw;
        }

        if (DesignTime.IsActive)
        {
            AppDomain.CurrentDomain.ProcessExit += (_, _) => Dispose();
            return;
        }

        LogStarted(_logger, directory.FullPath);
        NodeStatus status = _node.Node.Status();
        byte version = Math.Max(status.ClusterVersion, ClusterVersions.Automatic); // an older one is about to rise
        if (status.ClusterVersion != ClusterVersions.None && version < status.MaxClusterVersion)
            LogOlderVersion(_logger, version, status.MaxClusterVersion);
        _ = WatchAsync(_node);
    }

    private EmbeddedNode Open(CancellationToken cancellationToken)
    {
        long startedAt = Stopwatch.GetTimestamp();
        for (bool isFirst = true; ; isFirst = false)
        {
            try
            {
                return EmbeddedNode.Start(directory.FullPath, _endpoint!, options, loggers, meters, cancellationToken);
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
                LogWaiting(_logger, directory.FullPath, options.LockTimeout);
            cancellationToken.WaitHandle.WaitOne(LockRetryInterval);
            cancellationToken.ThrowIfCancellationRequested();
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
        while (!node.Ended.IsCompleted && directory.HasData)
            await ((Task)node.Ended).WaitAsync(DirectoryCheckInterval).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Exception? failure = node.Ended.IsCompleted
            ? await node.Ended.ConfigureAwait(false)
            : new DirectoryNotFoundException("The data directory was deleted or moved.");
        if (failure is null)
            return;
        LogFailed(_logger, failure, directory.FullPath);
        // A host that stops after a failure still exits with 0, so systemd or Docker would not restart it on failure.
        Environment.ExitCode = 1;
        Task stopped = node.StopAsync(); // No job may be confirmed while the application shuts down.
        application.StopApplication();
        await stopped.ConfigureAwait(false);
    }

    [LoggerMessage(LogLevel.Information, "Jobs are stored in {Directory}, without replication. Keep it across deployments.")]
    private static partial void LogStarted(ILogger logger, string directory);

    [LoggerMessage(
        LogLevel.Warning,
        "Creating an empty store in {Directory}. If this is not the first deployment, the earlier jobs are missing: check the "
            + "volume, RaftQueue:Node:DataDirectory and the connection string."
    )]
    private static partial void LogCreating(ILogger logger, string directory);

    [LoggerMessage(LogLevel.Warning, "Another instance is using {Directory}. Waiting up to {Timeout} for it to stop.")]
    private static partial void LogWaiting(ILogger logger, string directory, TimeSpan timeout);

    [LoggerMessage(
        LogLevel.Warning,
        "The stored jobs have cluster version {Version}, so the fixes and features of version {Newest} are disabled. Once you "
            + "no longer need to roll back, call RaftQueueClient.Administration.UpgradeClusterAsync()."
    )]
    private static partial void LogOlderVersion(ILogger logger, int version, int newest);

    [LoggerMessage(LogLevel.Critical, "The node in {Directory} has failed, so the application is stopping.")]
    private static partial void LogFailed(ILogger logger, Exception exception, string directory);
}
