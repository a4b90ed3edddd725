using System.Globalization;
using Microsoft.Extensions.Configuration;
using RaftQueue.Server.Hosting;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Faktory.Tests.Support;

/// <summary>
/// A three-node cluster whose nodes can be stopped and started individually. Each node keeps its Faktory address across restarts.
/// </summary>
internal sealed class ThreeNodes : IAsyncDisposable
{
    private const int Count = 3;

    private readonly string _directory = Path.Combine(Path.GetTempPath(), $"raftqueue-{Guid.NewGuid():N}");
    private readonly string[] _addresses =
    [
        .. Enumerable.Range(Scratch.FreePorts(2 * Count), 2 * Count).Select(port => $"127.0.0.1:{port}"),
    ];
    private readonly RaftQueueHost?[] _hosts = new RaftQueueHost?[Count];

    /// <summary>Returns the Faktory address of a node. Ids range from 1 to 3.</summary>
    public string Address(int id) => _addresses[id - 1];

    /// <summary>Returns the HTTP address of a running node.</summary>
    public Uri HttpAddress(int id) => _hosts[id - 1]!.Address;

    public static async Task<ThreeNodes> StartAsync()
    {
        var nodes = new ThreeNodes();
        await Task.WhenAll(Enumerable.Range(1, Count).Select(nodes.StartAsync));
        return nodes;
    }

    public async Task StartAsync(int id)
    {
        var settings = new Dictionary<string, string?>
        {
            ["RaftQueue:ClusterId"] = "three",
            ["RaftQueue:NodeId"] = id.ToString(CultureInfo.InvariantCulture),
            ["RaftQueue:DataDirectory"] = Path.Combine(_directory, id.ToString(CultureInfo.InvariantCulture)),
            ["RaftQueue:Http"] = "http://127.0.0.1:0",
            ["RaftQueue:Faktory"] = Address(id),
            ["RaftQueue:Peer"] = PeerOf(id),
            ["RaftQueue:DrainMs"] = "500",
            ["Logging:LogLevel:Default"] = "Error",
        };
        for (int member = 1; member <= Count; member++)
        {
            settings[$"RaftQueue:Members:{member - 1}:Id"] = member.ToString(CultureInfo.InvariantCulture);
            settings[$"RaftQueue:Members:{member - 1}:Peer"] = PeerOf(member);
            settings[$"RaftQueue:Members:{member - 1}:Http"] = $"http://127.0.0.1:{80 + member}";
        }

        IConfiguration configuration = new ConfigurationBuilder().AddInMemoryCollection(settings).Build();
        _hosts[id - 1] = await RaftQueueHost.StartAsync(TestNode.ReadOptions(configuration), configuration);
    }

    public async Task StopAsync(int id)
    {
        if (_hosts[id - 1] is { } host)
            await host.StopAsync("stopped by the test");
        _hosts[id - 1] = null;
    }

    /// <summary>Waits until a leader is elected and returns its id.</summary>
    public async Task<int> FindLeaderAsync()
    {
        while (true)
        {
            if (Array.FindIndex(_hosts, static host => host?.Node.Status().Shards[0].Role == "leader") is >= 0 and var leader)
                return leader + 1;
            await Task.Delay(50);
        }
    }

    public async ValueTask DisposeAsync()
    {
        for (int id = Count; id > 0; id--)
            await StopAsync(id);
        if (Directory.Exists(_directory))
            Directory.Delete(_directory, recursive: true);
    }

    private string PeerOf(int id) => _addresses[Count + id - 1];
}
