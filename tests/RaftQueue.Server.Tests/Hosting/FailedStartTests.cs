using System.Globalization;
using System.Net;
using System.Net.Sockets;
using RaftQueue.Runtime;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Hosting;

/// <summary>Checks that a failed start releases every resource that it opened.</summary>
public sealed class FailedStartTests : IDisposable
{
    private readonly string _directory = Path.Combine(Path.GetTempPath(), $"raftqueue-{Guid.NewGuid():N}");

    [Theory]
    [InlineData("RaftQueue:Peer", "")]
    [InlineData("RaftQueue:Http", "http://")]
    [Trait("Category", "Long")]
    public async Task AfterAStartOnATakenPortTheSameProcessStartsOnAFreeOne(string setting, string scheme)
    {
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        string port = ((IPEndPoint)taken.LocalEndpoint).Port.ToString(CultureInfo.InvariantCulture);
        var rejected = new TestNode(
            new Dictionary<string, string?> { ["RaftQueue:DataDirectory"] = _directory, [setting] = $"{scheme}127.0.0.1:{port}" }
        );
        Exception? exception = await Record.ExceptionAsync(rejected.InitializeAsync);
        Assert.True(exception is NodeStartException or IOException, exception?.ToString());
        await rejected.DisposeAsync();

        var node = new TestNode(new Dictionary<string, string?> { ["RaftQueue:DataDirectory"] = _directory });
        await node.InitializeAsync();
        await node.DisposeAsync();
    }

    public void Dispose() => Directory.Delete(_directory, recursive: true);
}
