using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using OpenTelemetry.Metrics;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Server.Http;
using RaftQueue.Server.Observability;

namespace RaftQueue.Server.Hosting;

/// <summary>A running node together with its HTTP API.</summary>
public sealed class RaftQueueHost : IAsyncDisposable
{
    private static readonly TimeSpan RemovalGracePeriod = TimeSpan.FromSeconds(2);

    private readonly WebApplication _app;
    private readonly ServerContext _server;
    private readonly FaktoryListener _faktory;
    private readonly TaskCompletionSource<Exception?> _ended;
    private readonly Lock _stopGate = new();
    private Task? _stopped;

    private RaftQueueHost(
        WebApplication app,
        ServerContext server,
        FaktoryListener faktory,
        TaskCompletionSource<Exception?> ended
    )
    {
        _app = app;
        _server = server;
        _faktory = faktory;
        _ended = ended;
        Uri[] addresses =
        [
            .. app
                .Services.GetRequiredService<IServer>()
                .Features.Get<IServerAddressesFeature>()!
                .Addresses.Select(static address => new Uri(address)),
        ];
        Address = addresses[0];
        FaktoryAddress = addresses.Length > 1 ? addresses[1].Authority : null;
    }

    /// <summary>The HTTP listen address, with the port that was actually bound.</summary>
    public Uri Address { get; }

    /// <summary>The Faktory listen address as <c>host:port</c>, or null if Faktory is disabled.</summary>
    public string? FaktoryAddress { get; }

    public Node Node => _server.Node;

    /// <summary>The number of requests in flight, including long polls that are waiting.</summary>
    public int RequestsInFlight => _server.InFlight;

    /// <summary>
    /// The state shared by the endpoints. It is exposed so that tests can begin a shutdown without completing it.
    /// </summary>
    internal ServerContext Server => _server;

    /// <summary>All mapped routes, exposed for tests.</summary>
    internal IEnumerable<RouteEndpoint> Routes =>
        _app.Services.GetRequiredService<EndpointDataSource>().Endpoints.OfType<RouteEndpoint>();

    /// <summary>What accepts the connections, exposed for tests.</summary>
    internal IConnectionListenerFactory Transport => _app.Services.GetRequiredService<IConnectionListenerFactory>();

    /// <summary>The source of all loggers, exposed so that tests can record the log.</summary>
    internal ILoggerFactory Logging => _app.Services.GetRequiredService<ILoggerFactory>();

    internal OpenConnections Connections => _server.Connections;

    /// <summary>
    /// Completes when the node stops on its own. The result is the exception from the bug or disk failure that stopped it, or
    /// null if there was none.
    /// </summary>
    public Task<Exception?> Ended => _ended.Task;

    /// <summary>Opens the data directory, starts the node and begins listening.</summary>
    /// <param name="options">The node's settings.</param>
    /// <param name="configuration">
    /// The configuration they were read from, for its <c>Logging</c> and <c>Kestrel</c> sections.
    /// </param>
    /// <exception cref="NodeStartException">The node cannot start as configured.</exception>
    /// <exception cref="IOException">The HTTP address cannot be bound.</exception>
    public static async Task<RaftQueueHost> StartAsync(ServerOptions options, IConfiguration configuration)
    {
        ArgumentNullException.ThrowIfNull(options);
        if (options.Http.IsHttps)
            options = options with { HttpsCertificate = new HttpsCertificate(configuration) };
        IClock clock = options.TestClock ?? new SystemClock();
        var connections = new OpenConnections(options.HttpLimits.MaxConnections, clock);
        var faktory = new FaktoryListener();
        WebApplication app = WebHosting.Build(options, configuration, connections, faktory);
        // Creating the metrics provider takes about 100 ms, so overlap it with the node's startup. The task is not awaited,
        // because mapping the routes resolves the provider again and surfaces any failure.
        _ = Task.Run(app.Services.GetRequiredService<MeterProvider>);
        var ended = new TaskCompletionSource<Exception?>(TaskCreationOptions.RunContinuationsAsynchronously);
        ILogger logger = app.Services.GetRequiredService<ILoggerFactory>().CreateLogger("RaftQueue");
        Announce(options, logger);
        Node? node = null;
        try
        {
            node = NodeStartup.Start(options, logger, clock, exception => ended.TrySetResult(exception));
            var server = new ServerContext(node, options, clock, logger, connections);
            WebHosting.MapRoutes(app, server);
            faktory.Open(server);
            app.Services.GetRequiredService<SheddingTransport>().Server = server;
            await ListenAsync(app, options);
            var host = new RaftQueueHost(app, server, faktory, ended);
            ServerLog.Listening(logger, host.Address.ToString());
            if (host.FaktoryAddress is { } address)
                ServerLog.ListeningForFaktory(logger, address);
            _ = host.WatchAsync();
            _ = host.WatchRemovalAsync();
            _ = new CapacityMonitor(server.Capacity, logger).RunAsync(server.Stopping);
            _ = server.SweepAsync();
            if (options.AdminToken is null)
                _ = AnonymousAccess.WatchAsync(server);
            host.WatchCertificate("PeerTls", options.PeerTls);
            host.WatchCertificate("HTTPS", options.HttpsCertificate);
            return host;
        }
        catch
        {
            if (node is not null)
                await node.StopAsync(TimeSpan.Zero);
            await app.DisposeAsync();
            throw;
        }
    }

    private static async Task ListenAsync(WebApplication app, ServerOptions options)
    {
        try
        {
            await app.StartAsync();
        }
        catch (SocketException exception)
        {
            // Add the listen addresses to the error, because Kestrel produces a readable message only for an address that is
            // already in use.
            string others = options.Faktory is { } faktory ? $", or Faktory at {faktory.Text}" : "";
            throw new IOException($"Http: cannot listen at {options.Http.Text}{others}: {exception.Message}.", exception);
        }
    }

    /// <summary>
    /// Shuts down gracefully: stops accepting connections, ends long polls, transfers leadership and lets requests in flight
    /// finish. Safe to call more than once.
    /// </summary>
    public Task StopAsync(string reason)
    {
        lock (_stopGate)
            return _stopped ??= StopOnceAsync(reason);
    }

    public async ValueTask DisposeAsync() => await StopAsync("disposed");

    private static void Announce(ServerOptions options, ILogger logger)
    {
        ServerLog.Starting(
            logger,
            Release.Version,
            options.NodeId,
            options.ClusterId,
            options.Shards,
            options.DataDirectory,
            options.Http.Text,
            options.Peer
        );
        if (options.QuorumMemory)
            ServerLog.DurabilityMemory(logger);
        else
            ServerLog.DurabilityFsync(logger);
        MemoryBudget.Log(options, logger);
        if (options.AdminToken is not null)
            return;
        if (!options.Http.IsLoopback)
            ServerLog.Anonymous(logger, options.Http.Text);
        if (options.Faktory is { IsLoopback: false } faktory)
            ServerLog.Anonymous(logger, faktory.Text);
    }

    private async Task WatchAsync()
    {
        Exception? failure = await Node.Completion;
        if (failure is not null)
            ServerLog.NodeFailed(_server.Logger, failure, failure.Message);
        _ended.TrySetResult(failure);
    }

    /// <summary>
    /// Stops the host after this node is removed from the cluster. It first responds with the <c>removed</c> error for a short
    /// time, so that clients switch to other nodes.
    /// </summary>
    private async Task WatchRemovalAsync()
    {
        await Node.RemovalBegan;
        _server.BeginRemoval();
        Node.EndWaits();
        await Node.Removed;
        await Task.Delay(RemovalGracePeriod);
        _ended.TrySetResult(null);
    }

    private void WatchCertificate(string name, IRenewableCertificate? certificate)
    {
        if (certificate is null)
            return;
        var watcher = new CertificateWatcher(name, certificate, _server.Logger);
        _ = watcher.RunAsync(_server.Options.CertificateCheckInterval, _server.Stopping);
    }

    private async Task StopOnceAsync(string reason)
    {
        ServerLog.Stopping(_server.Logger, reason, _server.Options.DrainMs);
        _server.BeginStop();
        // Stop the HTTP server and the node concurrently, so that requests that arrived before the stop still complete while
        // leadership is transferred.
        Task http = _app.StopAsync();
        await _server.Services.Audit.FlushAsync();
        await Node.StopAsync(TimeSpan.FromMilliseconds(_server.Options.DrainMs));
        await http;
        ServerLog.Stopped(_server.Logger);
        await _app.DisposeAsync();
        _faktory.Dispose();
        _server.Dispose();
    }
}
