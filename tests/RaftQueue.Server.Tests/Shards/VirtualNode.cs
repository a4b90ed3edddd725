using System.Diagnostics;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using RaftQueue.Jobs;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Server.Hosting;
using RaftQueue.Server.Tests.Support;
using RaftQueue.Testing;
using RaftQueue.TestKit;

namespace RaftQueue.Server.Tests.Shards;

/// <summary>
/// A single-node cluster with the server's endpoints, which runs on the caller's thread in virtual time. The seed determines how
/// its loops interleave. The thread must have no synchronization context, so that continuations run inline.
/// </summary>
internal sealed class VirtualNode : IDisposable
{
    public const string AdminToken = "the-token-of-the-administrator";
    public const long StartMs = 1_800_000_000_000;

    private readonly FakeDisk _disk = new();
    private readonly ulong _seed;
    private ServerOptions _options;
    private ServerContext _server = null!;
    private ServiceProvider _services = null!;
    private RequestDelegate _pipeline = null!;

    public VirtualNode(int shards, ulong seed = 1, Func<ServerOptions, ServerOptions>? configure = null)
    {
        var settings = new Dictionary<string, string?>
        {
            ["RaftQueue:ClusterId"] = "test",
            ["RaftQueue:NodeId"] = "1",
            ["RaftQueue:DataDirectory"] = "/data",
            ["RaftQueue:Http"] = "http://localhost:8080",
            ["RaftQueue:Peer"] = "localhost:9090",
            ["RaftQueue:Members:0:Id"] = "1",
            ["RaftQueue:Members:0:Peer"] = "localhost:9090",
            ["RaftQueue:Members:0:Http"] = "http://localhost:8080",
            ["RaftQueue:AdminToken"] = AdminToken,
            ["RaftQueue:LeaderWaitMs"] = "600000",
            ["RaftQueue:RequestTimeoutMs"] = "600000",
        };
        _options = SettingsReader.Read(new ConfigurationBuilder().AddInMemoryCollection(settings).Build()) with
        {
            Shards = shards,
        };
        _options = configure?.Invoke(_options) ?? _options;
        _seed = seed;
        Start(StartMs);
    }

    public VirtualTime Time { get; private set; } = null!;

    public RecordedLog Log { get; } = new();

    public FakeDisk Disk => _disk;

    public ServerContext Server => _server;

    public NodeStatus Status => _server.Node.Status();

    /// <summary>The number of times that the node has synced a file.</summary>
    public long Syncs => _disk.CountOf(DiskOperation.DataSync);

    /// <summary>The size of the state of all shards.</summary>
    public long StateBytes => _server.Node.Status().Shards.Sum(shard => shard.Pages.AllocatedPages) * 4096;

    /// <summary>Returns the name of a queue that starts with <paramref name="prefix"/> and belongs to the given shard.</summary>
    public static string QueueIn(int shard, int shards, string prefix = "q") =>
        Enumerable
            .Range(0, int.MaxValue)
            .Select(number => $"{prefix}{number}")
            .First(name => QueueName.ShardOf(Encoding.UTF8.GetBytes(name), shards).Value == shard);

    /// <summary>Starts a request such as <c>GET /v1/queues</c>, which progresses only while the node's loops are run.</summary>
    public async Task<Reply> BeginAsync(
        string request,
        string? json = null,
        string token = AdminToken,
        params (string Name, string Value)[] headers
    )
    {
        string[] parts = request.Split(' ', '?');
        using var response = new MemoryStream();
        var context = new DefaultHttpContext { RequestServices = _services };
        context.Response.Body = response;
        context.Request.Method = parts[0];
        context.Request.Path = parts[1];
        context.Request.QueryString = new QueryString(parts.Length > 2 ? $"?{parts[2]}" : null);
        context.Request.Host = new HostString("localhost");
        context.Request.Headers.Authorization = $"Bearer {token}";
        foreach ((string name, string value) in headers)
            context.Request.Headers[name] = value;
        byte[] body = Encoding.UTF8.GetBytes(json ?? "");
        context.Request.Body = new MemoryStream(body);
        context.Request.ContentLength = body.Length;
        context.Request.ContentType = json is null ? null : "application/json";
        await _pipeline(context);
        return new Reply(context.Response.StatusCode, null!, response.ToArray());
    }

    public T Complete<T>(Task<T> task)
    {
        Time.RunUntil(() => task.IsCompleted);
        return task.GetAwaiter().GetResult();
    }

    public Reply Send(string request, string? json = null, string token = AdminToken) =>
        Complete(BeginAsync(request, json, token));

    /// <summary>Sends a request that must succeed, and runs the node until it is quiet.</summary>
    public Reply Ok(string request, string? json = null)
    {
        Reply reply = Send(request, json);
        Assert.True(reply.Status < 300, $"{request}: {reply.Text}");
        Settle();
        return reply;
    }

    /// <summary>Runs the node until no work is due and all messages between shards have been delivered.</summary>
    public void Settle()
    {
        for (int rounds = 0; InAllShards(IsBusy).Contains(true); rounds++)
        {
            Assert.True(rounds < 100_000, "The node does not become quiet.");
            while (Time.Step()) { }
        }

        bool IsBusy(JobStore store) => store.HasMessages || store.AwaitsScheduleTimes || store.NextDueMs <= Time.WallUnixMs;
    }

    /// <summary>Advances the cluster time, and lets the node become quiet after each timer that is due on the way.</summary>
    public void AdvanceTo(long unixMs)
    {
        while (Time.WallUnixMs < unixMs)
        {
            Time.WallUnixMs = Math.Clamp(InAllShards(store => store.NextDueMs).Min(), Time.WallUnixMs, unixMs);
            Settle();
        }
    }

    /// <summary>Kills the node, which abandons its requests, and starts it again on the same disk.</summary>
    public void Restart(Func<ServerOptions, ServerOptions>? configure = null)
    {
        _options = configure?.Invoke(_options) ?? _options;
        _server.Dispose();
        _services.Dispose();
        _disk.Crash(CrashMode.ProcessDeath);
        Start(Time.WallUnixMs);
    }

    public void Dispose()
    {
        Task stopped = _server.Node.StopAsync(TimeSpan.Zero);
        Time.RunUntil(() => stopped.IsCompleted);
        _server.Dispose();
        _services.Dispose();
        _disk.Release();
    }

    /// <summary>Evaluates a function on the state of every shard, while no loop runs in between.</summary>
    private T[] InAllShards<T>(Func<JobStore, T> read)
    {
        Node node = _server.Node;
        var stores = new List<JobStore>();
        Complete(
            Task.WhenAll(
                node.Shards.Select(shard =>
                    node.ReadAsync(shard, ReadConsistency.Stale, stores, static (store, all, _) =>
                        {
                            all.Add(store);
                            return true;
                        })
                        .AsTask()
                )
            )
        );
        return [.. stores.Select(read)];
    }

    private void Start(long wallUnixMs)
    {
        Time = new VirtualTime(_seed, wallUnixMs);
        var peers = new NoPeers();
        var environment = new NodeEnvironment(
            _disk,
            Time,
            Time,
            new SplitMix64(_seed + (ulong)_disk.Operations),
            new NodeLog(Log),
            _ => new NodePeers(peers, peers),
            InlineCompletions: true,
            TrustsWallClock: true
        );
        var node = Node.Start(NodeStartup.ToNodeOptions(_options), environment);
        Time.RunUntil(() => node.IsReady);
        _server = new ServerContext(node, _options, Time, NullLogger.Instance, new OpenConnections(0, Time));
        _services = new ServiceCollection()
            .AddLogging()
            .AddMetrics()
            .AddRoutingCore()
            .AddSingleton(_ => new DiagnosticListener(nameof(VirtualNode)))
            .BuildServiceProvider();
        _pipeline = new ApplicationBuilder(_services)
            .UseRouting()
            .UseEndpoints(routes => WebHosting.MapApi(routes, _server))
            .Build();
        Settle();
    }
}
