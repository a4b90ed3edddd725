using System.Diagnostics.Metrics;
using System.Net;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using RaftQueue.Runtime;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Hosting;
using RaftQueue.Server.Http;
using RaftQueue.Server.Observability;

namespace RaftQueue.Embedded;

/// <summary>A single-node cluster that serves the HTTP API on a <see cref="NodeEndpoint"/>.</summary>
/// <remarks>It rejects lost data at startup, because no peer could repair it.</remarks>
internal sealed class EmbeddedNode : IDisposable
{
    public const int MaxBodyBytes = 3 << 20;

    private const string Loopback = "http://127.0.0.1:0";
    private static readonly TimeSpan ReadyPollInterval = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(15);

    private readonly TaskCompletionSource<Exception?> _loopFailure = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ServerContext _server;
    private readonly ApiPipeline _pipeline;
    private readonly ServerMetrics _metrics;
    private readonly KestrelServer _kestrel;
    private readonly Lazy<Task> _stopped;

    private EmbeddedNode(
        string directory,
        NodeEndpoint endpoint,
        RaftQueueNodeOptions settings,
        ILoggerFactory loggers,
        IMeterFactory meters
    )
    {
        var options = new ServerOptions
        {
            ClusterId = "embedded",
            NodeId = 1,
            DataDirectory = directory,
            Http = HttpAddress.TryParse(Loopback)!,
            Peer = "embedded:0",
            Members = [new MemberSetting(1, "embedded:0", Loopback)],
            AdminToken = new AdminToken(endpoint.Token),
            IsEmbedded = true,
            Meter = meters.Create(NodeMeter.Name),
            MemoryBudgetMiB = settings.MemoryBudgetMiB,
            MaxStateMiB = settings.MaxStateMiB,
            // The log keeps at least four segments, and a request must fit in one.
            WalSegmentBytes = 4 << 20,
            Limits = new RequestLimits { BodyBytes = MaxBodyBytes },
        };
        ILogger logger = loggers.CreateLogger("RaftQueue.Node");
        var clock = new SystemClock();
        var connections = new OpenConnections(options.HttpLimits.MaxConnections, clock);
        Node = NodeStartup.Start(options, logger, clock, failure => _loopFailure.TrySetResult(failure));
        Ended = Task.WhenAny(Node.Completion, _loopFailure.Task).Unwrap();
        _server = new ServerContext(Node, options, clock, logger, connections);
        _pipeline = new ApiPipeline(_server);
        _metrics = new ServerMetrics(_server, options.Meter);

        var (kestrel, sockets) = (new KestrelServerOptions(), new SocketTransportOptions());
        WebHosting.Configure(kestrel, options, connections);
        WebHosting.Configure(sockets);
        sockets.CreateBoundListenSocket = _ => endpoint.Socket;
        kestrel.Listen(IPAddress.Loopback, endpoint.Address.Port);
        _kestrel = new KestrelServer(
            Options.Create(kestrel),
            new SocketTransportFactory(Options.Create(sockets), loggers),
            loggers
        );
        _stopped = new(StopWithinTimeoutAsync);
        StarvationGuard.AddNode();
    }

    public Node Node { get; }

    /// <summary>Completes with the failure that stopped the node, or with null after <see cref="StopAsync"/>.</summary>
    public Task<Exception?> Ended { get; }

    /// <summary>Opens the directory, and blocks until the node has replayed its log.</summary>
    /// <exception cref="NodeStartException">The directory cannot be used.</exception>
    public static EmbeddedNode Start(
        string directory,
        NodeEndpoint endpoint,
        RaftQueueNodeOptions settings,
        ILoggerFactory loggers,
        IMeterFactory meters,
        CancellationToken cancellationToken
    )
    {
        // The node's threads must not inherit the caller's logging scope or trace.
        using AsyncFlowControl flow = ExecutionContext.SuppressFlow();
        var node = new EmbeddedNode(directory, endpoint, settings, loggers, meters);
        try
        {
            Task.Run(() => node.ListenAsync(cancellationToken), cancellationToken).GetAwaiter().GetResult();
            return node;
        }
        catch
        {
            node.Dispose();
            throw;
        }
    }

    public Task StopAsync() => _stopped.Value;

    public void Dispose() => StopAsync().GetAwaiter().GetResult();

    private async Task ListenAsync(CancellationToken cancellationToken)
    {
        await _kestrel.StartAsync(_pipeline, cancellationToken).ConfigureAwait(false);
        // A full disk can keep the node from becoming ready. The application then starts, and its health check reports the cause.
        while (!Node.IsReady && !Node.Status().IsDiskFull)
        {
            if (Ended.IsCompleted && await Ended.ConfigureAwait(false) is { } failure)
                throw new NodeStartException($"'{_server.Options.DataDirectory}' cannot be used: {failure.Message}", failure);
            await Task.Delay(ReadyPollInterval, cancellationToken).ConfigureAwait(false);
        }

        _ = new CapacityMonitor(_server.Capacity, _server.Logger).RunAsync(_server.Stopping);
        _ = _server.SweepAsync();
    }

    private async Task StopWithinTimeoutAsync()
    {
        try
        {
            // A loop that waits for a hung disk cannot be stopped, and must not keep the application from exiting.
            await Task.Run(StopOnceAsync).WaitAsync(StopTimeout).ConfigureAwait(false);
        }
        finally
        {
            StarvationGuard.RemoveNode();
        }
    }

    private async Task StopOnceAsync()
    {
        var drain = TimeSpan.FromMilliseconds(_server.Options.DrainMs);
        using var timeout = new CancellationTokenSource(drain);
        _server.BeginStop();
        _metrics.Dispose();
        Task http = _kestrel.StopAsync(timeout.Token);
        await _server.Services.Audit.FlushAsync().ConfigureAwait(false);
        await Node.StopAsync(drain).ConfigureAwait(false);
        await http.ConfigureAwait(false);
        _kestrel.Dispose();
        _pipeline.Dispose();
        _server.Dispose();
    }
}
