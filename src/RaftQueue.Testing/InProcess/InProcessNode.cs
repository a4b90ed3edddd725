using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.TestHost;
using Microsoft.Extensions.Logging;
using RaftQueue.Jobs;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Server.Hosting;

namespace RaftQueue.Testing;

/// <summary>
/// A single-node cluster with the server's own endpoints, and without sockets, files or threads. It does not build a generic
/// host, because <c>WebApplicationFactory</c> would mistake a host that is built during startup for the application's.
/// </summary>
internal sealed class InProcessNode : IHttpApplication<HttpContext>, IAsyncDisposable
{
    public const string Address = "http://localhost";

    /// <summary>How often the clocks are read while a request waits, as a long poll does.</summary>
    private static readonly TimeSpan WaitInterval = TimeSpan.FromMilliseconds(10);

    private static readonly ServerOptions Options = new()
    {
        ClusterId = "test",
        NodeId = 1,
        DataDirectory = "memory",
        Http = HttpAddress.TryParse(Address)!,
        Peer = "localhost:9090",
        Members = [new MemberSetting(1, "localhost:9090", Address)],
        // A busy machine or a debugger must not make a request time out.
        LeaderWaitMs = 600_000,
        RequestTimeoutMs = 600_000,
        // A test inspects finished jobs after it has advanced its clock, so only an explicit retention period deletes them.
        DefaultKeepMs = JobLimits.MaxDurationMs,
        DefaultKeepDeadMs = JobLimits.MaxDurationMs,
    };

    private readonly SteppedLoops _loops;
    private readonly ServerContext _server;
    private readonly ApiPipeline _pipeline;
    private readonly TestServer _transport;

    public InProcessNode(TimeProvider time)
    {
        _loops = new SteppedLoops(time);
        var logger = new FailureLogger(_loops);
        var peers = new NoPeers();
        var environment = new NodeEnvironment(
            new MemoryDisk(),
            _loops,
            _loops,
            new SplitMix64(1),
            new NodeLog(logger),
            _ => new NodePeers(peers, peers),
            TrustsWallClock: true
        );
        var node = Node.Start(NodeStartup.ToNodeOptions(Options), environment);
        _loops.RunWhile(() => !node.IsReady || node.HasDueWork);
        _server = new ServerContext(node, Options, _loops, logger, new OpenConnections(0, _loops));
        _pipeline = new ApiPipeline(_server);
        _transport = new TestServer(_pipeline.Services);
        ((IServer)_transport).StartAsync(this, CancellationToken.None).GetAwaiter().GetResult();
    }

    public HttpMessageHandler CreateHandler() => _transport.CreateHandler();

    public HttpContext CreateContext(IFeatureCollection contextFeatures) => _pipeline.CreateContext(contextFeatures);

    /// <summary>Serves a request after all work that is due by the test's clock has been completed.</summary>
    public async Task ProcessRequestAsync(HttpContext context)
    {
        _loops.CatchUp();
        Task response = _pipeline.ProcessRequestAsync(context);
        while (true)
        {
            await response.WaitAsync(WaitInterval).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (response.IsCompleted)
                break;
            _loops.CatchUp();
        }

        await response.ConfigureAwait(false);
    }

    public void DisposeContext(HttpContext context, Exception? exception) { }

    public async ValueTask DisposeAsync()
    {
        _server.BeginStop();
        _loops.RunWhile(() => false);
        Task stopped = _server.Node.StopAsync(TimeSpan.Zero);
        _loops.SkipPause();
        await stopped.ConfigureAwait(false);
        _transport.Dispose();
        _pipeline.Dispose();
        _server.Dispose();
        _loops.ThrowIfFailed();
    }

    /// <summary>Discards the node's log, except for unexpected exceptions, which fail the test's next call.</summary>
    private sealed class FailureLogger(SteppedLoops loops) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Error;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        )
        {
            if (exception is not null && IsEnabled(logLevel))
                loops.Fail(exception);
        }
    }
}
