using System.Globalization;
using Microsoft.Extensions.Configuration;
using RaftQueue.Primitives;
using RaftQueue.Server.Hosting;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Sqs.Tests.Support;

/// <summary>A two-node cluster, which has no leader while only one node is running.</summary>
internal sealed class PairOfNodes : IAsyncDisposable
{
    private readonly string _directory = Path.Combine(Path.GetTempPath(), $"raftqueue-{Guid.NewGuid():N}");
    private readonly string[] _peers = [FreeAddress(), FreeAddress()];
    private readonly RaftQueueHost?[] _hosts = new RaftQueueHost?[2];

    /// <summary>Gets a client for node 1.</summary>
    public HttpClient Http { get; } = new() { Timeout = TimeSpan.FromSeconds(60) };

    /// <summary>Returns the HTTP address of a running node.</summary>
    public Uri AddressOf(int id) => _hosts[id - 1]!.Address;

    public async Task StartAsync(int id, byte maxClusterVersion = ClusterVersions.Newest)
    {
        var settings = new Dictionary<string, string?>
        {
            ["RaftQueue:ClusterId"] = "pair",
            ["RaftQueue:NodeId"] = id.ToString(CultureInfo.InvariantCulture),
            ["RaftQueue:DataDirectory"] = Path.Combine(_directory, id.ToString(CultureInfo.InvariantCulture)),
            ["RaftQueue:Http"] = "http://127.0.0.1:0",
            ["RaftQueue:Peer"] = _peers[id - 1],
            ["RaftQueue:DrainMs"] = "500",
            ["Logging:LogLevel:Default"] = "Error",
        };
        for (int i = 0; i < _peers.Length; i++)
        {
            settings[$"RaftQueue:Members:{i}:Id"] = (i + 1).ToString(CultureInfo.InvariantCulture);
            settings[$"RaftQueue:Members:{i}:Peer"] = _peers[i];
            settings[$"RaftQueue:Members:{i}:Http"] = $"http://127.0.0.1:{80 + i}";
        }

        IConfiguration configuration = new ConfigurationBuilder().AddInMemoryCollection(settings).Build();
        ServerOptions options = TestNode.ReadOptions(configuration) with { MaxClusterVersion = maxClusterVersion };
        _hosts[id - 1] = await RaftQueueHost.StartAsync(options, configuration);
        if (id == 1)
            Http.BaseAddress ??= _hosts[0]!.Address;
    }

    public async Task StopAsync(int id)
    {
        if (_hosts[id - 1] is { } host)
            await host.StopAsync("the test wants it");
        _hosts[id - 1] = null;
    }

    public async ValueTask DisposeAsync()
    {
        Http.Dispose();
        await StopAsync(2);
        await StopAsync(1);
        if (Directory.Exists(_directory))
            Directory.Delete(_directory, recursive: true);
    }

    private static string FreeAddress() => $"127.0.0.1:{Scratch.FreePorts(1)}";
}
