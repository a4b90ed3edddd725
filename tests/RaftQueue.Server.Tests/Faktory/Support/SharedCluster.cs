namespace RaftQueue.Faktory.Tests.Support;

/// <summary>A three-node cluster that the tests of one class share.</summary>
public sealed class SharedCluster : IAsyncLifetime
{
    private ThreeNodes? _nodes;

    public HttpClient Http { get; } = new();

    public async Task InitializeAsync()
    {
        _nodes = await ThreeNodes.StartAsync();
        Http.BaseAddress = _nodes.HttpAddress(await _nodes.FindLeaderAsync());
    }

    public async Task DisposeAsync()
    {
        Http.Dispose();
        if (_nodes is not null)
            await _nodes.DisposeAsync();
    }

    internal Task<FaktoryClient> ConnectAsync(int node, string? worker) =>
        FaktoryClient.ConnectAsync(_nodes!.Address(node), worker);
}
