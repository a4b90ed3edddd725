using Microsoft.Extensions.Configuration;
using RaftQueue.Jobs;
using RaftQueue.Primitives;
using RaftQueue.Server.Hosting;
using RaftQueue.Server.Tests.OpenApi;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Access;

/// <summary>A cluster with an AdminToken, two shards and Faktory. As a fixture, it has one node. Ids start at 1.</summary>
public class SecuredCluster : IAsyncLifetime, IAsyncDisposable
{
    internal const int Shards = 2;
    internal const string AdminToken = "the-admin-token-of-the-tests";

    private readonly Scratch _scratch = new();
    private readonly RaftQueueHost?[] _hosts;
    private readonly HttpClient?[] _clients;
    private readonly int _firstPort;
    private int _lastQueue;

    public SecuredCluster()
        : this(nodes: 1) { }

    internal SecuredCluster(int nodes)
    {
        (_hosts, _clients, _firstPort) = (new RaftQueueHost?[nodes], new HttpClient?[nodes], Scratch.FreePorts(nodes));
        if (nodes > 1)
            return;
        // A single node needs no election. Long timeouts keep it from mistaking a slow disk or a busy machine for a fault.
        Settings["ElectionTimeoutMs"] = Settings["RequestTimeoutMs"] = Settings["LeaderWaitMs"] = "30000";
    }

    /// <summary>The settings in the <c>RaftQueue</c> section for nodes that start from now on.</summary>
    internal Dictionary<string, string?> Settings { get; } =
        new()
        {
            ["ClusterId"] = "secured",
            ["AdminToken"] = AdminToken,
            ["Shards"] = $"{Shards}",
            ["Http"] = "http://127.0.0.1:0",
            ["Faktory"] = "127.0.0.1:0",
            ["DrainMs"] = "500",
        };

    /// <summary>What the nodes have logged since they began to listen.</summary>
    internal RecordedLog Log { get; } = new();

    internal ApiClient Admin => AdminAt(1);

    internal RaftQueueHost HostOf(int id) => _hosts[id - 1]!;

    /// <summary>Returns a client with the AdminToken. It is usable until the node stops.</summary>
    internal ApiClient AdminAt(int id) => new(_clients[id - 1]!, HostOf(id).FaktoryAddress!, AdminToken);

    /// <summary>Returns an unused queue name that starts with <c>q-</c> and belongs to the shard.</summary>
    internal string NewQueue(int shard = 0)
    {
        while (true)
        {
            string name = $"q-{Interlocked.Increment(ref _lastQueue)}";
            if (QueueName.ShardOf(Encoding.ASCII.GetBytes(name), Shards).Value == shard)
                return name;
        }
    }

    public virtual async Task InitializeAsync()
    {
        await Task.WhenAll(Enumerable.Range(1, _hosts.Length).Select(StartAsync));
        await Eventually.TrueAsync(() => Array.TrueForAll(_hosts, static host => host!.Node.IsReady));
    }

    public async Task DisposeAsync()
    {
        await Task.WhenAll(Enumerable.Range(1, _hosts.Length).Select(StopAsync));
        _scratch.Dispose();
    }

    ValueTask IAsyncDisposable.DisposeAsync() => new(DisposeAsync());

    internal async Task StartAsync(int id)
    {
        var settings = SettingsOf(id).ToDictionary();
        settings["Logging:LogLevel:Default"] = "Warning";
        settings["Logging:LogLevel:RaftQueue"] = "Trace";
        settings["Logging:Console:LogLevel:Default"] = "Error";
        IConfiguration configuration = new ConfigurationBuilder().AddInMemoryCollection(settings).Build();
        ServerOptions options = TestNode.ReadOptions(configuration);
        RaftQueueHost host = _hosts[id - 1] = await RaftQueueHost.StartAsync(options, configuration);
        host.Logging.AddProvider(Log);
        _clients[id - 1] = new HttpClient(new OpenApiValidationHandler(new SocketsHttpHandler { UseCookies = false }))
        {
            BaseAddress = host.Address,
        };
    }

    internal async Task StopAsync(int id)
    {
        if (_hosts[id - 1] is { } host)
            await host.StopAsync("stopped by the test");
        _clients[id - 1]?.Dispose();
        (_hosts[id - 1], _clients[id - 1]) = (null, null);
    }

    /// <summary>Deletes the data directory of a stopped node.</summary>
    internal void Wipe(int id) => Directory.Delete(_scratch.Path($"{Settings["ClusterId"]}-{id}"), recursive: true);

    /// <summary>Restarts a cluster of one node.</summary>
    internal async Task RestartAsync()
    {
        await StopAsync(1);
        await InitializeAsync();
    }

    /// <summary>Replaces a cluster of one node with a new one that starts from a backup.</summary>
    internal async Task RestoreAsync(byte[] backup, string clusterId, params string[] options)
    {
        await StopAsync(1);
        Settings["ClusterId"] = clusterId;
        await File.WriteAllBytesAsync(_scratch.Path("backup"), backup);
        string[] arguments = [.. SettingsOf(1).Select(static setting => $"--{setting.Key}={setting.Value}")];
        Assert.Equal(0, RaftQueueRestore.Run(_scratch.Path("backup"), [.. options, .. arguments]));
        await InitializeAsync();
    }

    private IEnumerable<KeyValuePair<string, string?>> SettingsOf(int id)
    {
        var settings = new Dictionary<string, string?>(Settings)
        {
            ["NodeId"] = $"{id}",
            ["DataDirectory"] = _scratch.Path($"{Settings["ClusterId"]}-{id}"),
            ["Peer"] = $"127.0.0.1:{_firstPort + id - 1}",
        };
        for (int i = 0; i < _hosts.Length; i++)
        {
            settings[$"Members:{i}:Id"] = $"{i + 1}";
            settings[$"Members:{i}:Peer"] = $"127.0.0.1:{_firstPort + i}";
            settings[$"Members:{i}:Http"] = $"http://127.0.0.1:{80 + i}";
        }

        return settings
            .Where(static setting => setting.Value is not null)
            .Select(static setting => KeyValuePair.Create($"RaftQueue:{setting.Key}", setting.Value));
    }
}
