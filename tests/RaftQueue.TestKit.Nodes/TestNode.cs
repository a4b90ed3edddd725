using System.Globalization;
using Microsoft.Extensions.Configuration;
using RaftQueue.Server.Hosting;

namespace RaftQueue.TestKit.Nodes;

/// <summary>A single-node cluster on free loopback ports, with a temporary data directory that is deleted on disposal.</summary>
public sealed class TestNode : IAsyncLifetime
{
    private readonly string _directory = Path.Combine(Path.GetTempPath(), $"raftqueue-{Guid.NewGuid():N}");
    private readonly Dictionary<string, string?> _extra;
    private RaftQueueHost? _host;

    public TestNode()
        : this([]) { }

    internal TestNode(Dictionary<string, string?> extra) => _extra = extra;

    /// <summary>The host and port on which the node listens for other nodes.</summary>
    public string Peer { get; private set; } = "";

    public RaftQueueHost Host => _host!;

    public HttpClient Http { get; } = new(CreateHandler()) { Timeout = TimeSpan.FromSeconds(60) };

    /// <summary>Reads a test node's settings. Its log segments are just large enough for the largest entry.</summary>
    public static ServerOptions ReadOptions(IConfiguration configuration) =>
        SettingsReader.Read(configuration) with
        {
            WalSegmentBytes = 18 * 1024 * 1024,
        };

    public async Task InitializeAsync()
    {
        string peer = $"127.0.0.1:{Scratch.FreePorts(1).ToString(CultureInfo.InvariantCulture)}";
        var settings = new Dictionary<string, string?>
        {
            ["RaftQueue:ClusterId"] = "test",
            ["RaftQueue:NodeId"] = "1",
            ["RaftQueue:DataDirectory"] = _directory,
            ["RaftQueue:Http"] = "http://127.0.0.1:0",
            ["RaftQueue:Peer"] = peer,
            ["RaftQueue:Members:0:Id"] = "1",
            ["RaftQueue:Members:0:Peer"] = peer,
            ["RaftQueue:Members:0:Http"] = "http://127.0.0.1:80",
            ["RaftQueue:DrainMs"] = "2000",
            // A single node needs no election. Long timeouts keep it from mistaking a slow disk or a busy machine for a fault.
            ["RaftQueue:ElectionTimeoutMs"] = "30000",
            ["RaftQueue:RequestTimeoutMs"] = "30000",
            ["Logging:LogLevel:Default"] = "Warning",
        };
        foreach ((string name, string? value) in _extra)
            settings[name] = value;
        Peer = settings["RaftQueue:Peer"]!;
        IConfiguration configuration = new ConfigurationBuilder().AddInMemoryCollection(settings).Build();
        _host = await RaftQueueHost.StartAsync(ReadOptions(configuration), configuration);
        Http.BaseAddress = Host.Address;
        await WaitUntilReadyAsync();
    }

    public async Task DisposeAsync()
    {
        Http.Dispose();
        if (_host is not null)
            await _host.StopAsync("the test is over");
        if (Directory.Exists(_directory))
            Directory.Delete(_directory, recursive: true);
    }

    private static OpenApiValidationHandler CreateHandler() =>
        new(new SocketsHttpHandler { PooledConnectionLifetime = TimeSpan.FromMinutes(5), UseCookies = false });

    private Task WaitUntilReadyAsync() =>
        Eventually.TrueAsync(async () => (await Http.GetReplyAsync("/healthz/ready")).Status == 200);
}
