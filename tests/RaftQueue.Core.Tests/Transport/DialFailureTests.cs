using System.Net;
using System.Net.Sockets;
using RaftQueue.Primitives;

namespace RaftQueue.Transport.Tests;

/// <summary>Checks that a node reports why it cannot reach a peer.</summary>
public sealed class DialFailureTests
{
    [Fact]
    public async Task AClosedPortIsReportedAsRefused()
    {
        // A socket that is bound but does not listen keeps other tests from using the port.
        using var closed = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        closed.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        await using var node = new TestNode(1);
        await ExpectAsync(node, $"{closed.LocalEndPoint}", "connection refused");
    }

    [Fact]
    public async Task ASilentPeerIsReportedAsAHandshakeTimeout()
    {
        using var silent = new RawListener();
        await using var node = new TestNode(1, options: options => options with { HandshakeTimeoutMs = 50 });
        await ExpectAsync(node, silent.AddressOf(2).Address, "the handshake timed out");
    }

    /// <summary>The name is too long to be valid, so its lookup fails without a query to a DNS server.</summary>
    [Fact]
    public async Task AHostNameThatDoesNotResolveIsReported()
    {
        await using var node = new TestNode(1);
        await ExpectAsync(node, $"{new string('x', 70)}.invalid:9090", "the host name does not resolve");
    }

    [Fact]
    public void ATimeoutNamesTheStageThatTimedOut()
    {
        var timeout = new TaskCanceledException();
        Assert.StartsWith("the lookup", DialFailure.Describe(timeout, DialStage.Resolving), StringComparison.Ordinal);
        Assert.StartsWith("the connection", DialFailure.Describe(timeout, DialStage.Connecting), StringComparison.Ordinal);
    }

    private static async Task ExpectAsync(TestNode node, string address, string reason)
    {
        node.Network.UpdatePeers([new PeerAddress(new NodeId(2), address)]);
        node.Network.Start(node.Handler);
        Assert.StartsWith(
            $"2 {address} {reason}",
            await node.Handler.FirstDialFailure.Task.WaitAsync(TimeSpan.FromSeconds(90)),
            StringComparison.Ordinal
        );
    }
}
