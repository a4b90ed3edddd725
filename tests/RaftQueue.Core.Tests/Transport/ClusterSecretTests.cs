using System.Net.Sockets;

namespace RaftQueue.Transport.Tests;

/// <summary>Tests mutual authentication of nodes with the cluster secret.</summary>
public sealed class ClusterSecretTests
{
    private const string Secret = "the secret of this cluster";
    private const string Next = "another secret, from today on";

    /// <summary>
    /// The last two cases are the stages of a rolling rotation of the cluster secret: one node has the new secret and still
    /// accepts the previous one, while the other has only the old or only the new one.
    /// </summary>
    [Theory]
    [InlineData(Secret, null, Secret, null)]
    [InlineData(Next, Secret, Secret, null)]
    [InlineData(Next, Secret, Next, null)]
    public async Task NodesThatShareASecretConnectInEitherDirection(
        string one,
        string? onePrevious,
        string two,
        string? twoPrevious
    )
    {
        foreach (bool oneDials in new[] { true, false })
        {
            await using TestNode first = Node(1, one, onePrevious);
            await using TestNode second = Node(2, two, twoPrevious);
            Dial(oneDials ? first : second, oneDials ? second : first);
            await first.UntilConnectedAsync(second);
            await second.UntilConnectedAsync(first);
            Assert.True(first.Send(second, [7]));
            await second.Handler.UntilAsync("received");
        }
    }

    [Theory]
    [InlineData(Next, "another ClusterSecret")]
    [InlineData(null, "ClusterSecret is")]
    public async Task ASecretMismatchPreventsTheConnectionAndIsReportedOnBothSides(string? other, string reason)
    {
        foreach (bool outsiderDials in new[] { true, false })
        {
            await using TestNode node = Node(1, Secret);
            await using TestNode outsider = Node(2, other);
            Dial(outsiderDials ? outsider : node, outsiderDials ? node : outsider);
            foreach (TestNode one in new[] { node, outsider })
            {
                await one.Handler.UntilAsync("refused");
                Assert.Contains(reason, one.Handler.Events.First(item => item.What == "refused").Text, StringComparison.Ordinal);
                Assert.DoesNotContain(one.Handler.Events, item => item.What == "connected");
            }
        }
    }

    /// <summary>
    /// An attacker at the address of a node that is down relays the authentication exchange between two other nodes. The relayed
    /// proof of the cluster secret must be rejected.
    /// </summary>
    [Fact]
    public async Task AProofCannotBeRelayedToAnotherNode()
    {
        using var outsider = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        outsider.Bind(new System.Net.IPEndPoint(System.Net.IPAddress.Loopback, 0));
        outsider.Listen();
        await using TestNode one = Node(1, Secret);
        await using TestNode two = Node(2, Secret);
        two.Network.UpdatePeers([one.Address]);
        two.Network.Start(two.Handler);
        one.Network.UpdatePeers([new PeerAddress(new Primitives.NodeId(3), outsider.LocalEndPoint!.ToString()!)]);
        one.Network.Start(one.Handler);
        using Socket fromOne = await outsider.AcceptAsync();
        using var toTwo = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await toTwo.ConnectAsync(two.Network.LocalEndPoint);
        byte[] greeting = new byte[40];
        await RelayAsync(fromOne, toTwo, greeting);
        await ReadAsync(toTwo, greeting);
        greeting[4] = 3; // Make node 2's greeting appear to come from node 3, which node 1 dialed.
        await fromOne.SendAsync(greeting);
        await RelayAsync(fromOne, toTwo, new byte[64]);
        await two.Handler.UntilAsync(events =>
            events.Any(item => item.What == "refused" && item.Text!.Contains("another ClusterSecret", StringComparison.Ordinal))
        );
        Assert.Equal(0, await toTwo.ReceiveAsync(new byte[1]));
    }

    private static async Task RelayAsync(Socket from, Socket to, byte[] buffer)
    {
        await ReadAsync(from, buffer);
        await to.SendAsync(buffer);
    }

    private static async Task ReadAsync(Socket from, byte[] buffer)
    {
        for (int filled = 0; filled < buffer.Length; )
        {
            int count = await from.ReceiveAsync(buffer.AsMemory(filled));
            Assert.NotEqual(0, count);
            filled += count;
        }
    }

    private static TestNode Node(int id, string? secret, string? previous = null) =>
        new(id, options: options => options with { Secret = secret is null ? null : new ClusterSecret(secret, previous) });

    /// <summary>Starts both nodes such that only <paramref name="caller"/> knows the other's address.</summary>
    private static void Dial(TestNode caller, TestNode called)
    {
        called.Network.UpdatePeers([new PeerAddress(caller.Id, "127.0.0.1:1")]);
        called.Network.Start(called.Handler);
        caller.Start(called);
    }
}
