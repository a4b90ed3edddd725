using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Faktory.Tests.Support;

/// <summary>A test node with the Faktory front end enabled.</summary>
public sealed class FaktoryNode : IAsyncLifetime
{
    private readonly TestNode _node;

    public FaktoryNode()
        : this([]) { }

    internal FaktoryNode(Dictionary<string, string?> extra)
    {
        extra["RaftQueue:Faktory"] = "127.0.0.1:0";
        _node = new TestNode(extra);
    }

    public HttpClient Http => _node.Http;

    public Server.Hosting.RaftQueueHost Host => _node.Host;

    internal TestNode Node => _node;

    internal string Address => _node.Host.FaktoryAddress!;

    public Task InitializeAsync() => _node.InitializeAsync();

    public Task DisposeAsync() => _node.DisposeAsync();

    internal Task<FaktoryClient> ConnectAsync(string? worker = null) => FaktoryClient.ConnectAsync(Address, worker);
}
