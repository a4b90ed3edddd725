using System.Net;
using System.Net.Sockets;
using RaftQueue.Primitives;

namespace RaftQueue.Transport.Tests;

/// <summary>Checks that lookups, handshakes and transfers succeed even if they always take longer than their timeouts.</summary>
[Trait("Category", "Long")]
public sealed class SlowPeerTests
{
    private const int TimeoutMs = 200;
    private const int SlowMs = 1_000;

    [Fact]
    public async Task ALookupThatOutlastsTheTimeoutIsUsed()
    {
        using var listener = new RawListener();
        await using TestNode one = Dial(listener, _ =>
        {
            Thread.Sleep(SlowMs);
            return [IPAddress.Loopback];
        });
        await AcceptAsync(listener, one, count: 1);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task TheLastAddressIsDialedWhileLookupsHangOrFail(bool hangs)
    {
        using var listener = new RawListener();
        var release = new TaskCompletionSource();
        int lookups = 0;
        await using TestNode one = Dial(listener, _ =>
        {
            if (Interlocked.Increment(ref lookups) == 1)
                return [IPAddress.Loopback];
            if (hangs)
                release.Task.Wait(TimeSpan.FromMinutes(1));
            throw new SocketException((int)SocketError.TryAgain);
        });
        int count = 0;
        while (Volatile.Read(ref lookups) < 2)
            await AcceptAsync(listener, one, ++count);
        await AcceptAsync(listener, one, ++count);
        release.SetResult();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task ASilentAddressHidesNeitherASecondNorANewOne(bool moves)
    {
        using var listener = new RawListener();
        // Linux drops connection attempts while the accept queue is full.
        var silent = new IPEndPoint(IPAddress.Parse("127.0.0.2"), listener.Port);
        using var full = new TcpListener(silent);
        full.Start(backlog: 0);
        using var queued = new TcpClient();
        await queued.ConnectAsync(silent);
        int lookups = 0;
        await using TestNode one = Dial(
            listener,
            _ => moves ? [++lookups == 1 ? silent.Address : IPAddress.Loopback] : [silent.Address, IPAddress.Loopback],
            connectTimeoutMs: 600_000
        );
        await AcceptAsync(listener, one, count: 1);
    }

    [Fact]
    public async Task ASlowListenerIsEventuallyConnected() => await ConnectSlowlyAsync(slowNode: 2);

    [Fact]
    public async Task ASlowDialerIsEventuallyConnected() => await ConnectSlowlyAsync(slowNode: 1);

    [Fact]
    public async Task ATransferFromASlowDiskEventuallyOpens()
    {
        await using var one = new TestNode(1, options: options => options with { TransferIdleMs = TimeoutMs });
        await using var two = new TestNode(2, options: options => options with { TransferIdleMs = TimeoutMs });
        two.Network.TransferSource = new SlowSource(new PageSource(pages: 1));
        one.Start(two);
        two.Start(one);
        for (int attempt = 0; attempt < 20; attempt++)
        {
            TransferOpening opening = await one.Network.Transfers.OpenAsync(two.Id, default, default, CancellationToken.None);
            await using ITransferStream? stream = opening.Stream;
            if (stream is not null)
                return;
        }

        Assert.Fail("Every attempt timed out.");
    }

    /// <summary>Node 1 dials node 2, and one of them is slow to create its handshake.</summary>
    private static async Task ConnectSlowlyAsync(int slowNode)
    {
        Handshake Delay(Handshake handshake)
        {
            if (handshake.Node.Value == slowNode)
                Thread.Sleep(SlowMs);
            return handshake;
        }

        TransportOptions Impatient(TransportOptions options) =>
            options.Self.Value == slowNode ? options : options with { HandshakeTimeoutMs = TimeoutMs };

        await using var one = new TestNode(1, Delay, Impatient);
        await using var two = new TestNode(2, Delay, Impatient);
        two.Network.UpdatePeers([new PeerAddress(one.Id, "127.0.0.1:1")]);
        two.Network.Start(two.Handler);
        one.Start(two);
        await one.UntilConnectedAsync(two);
    }

    private static TestNode Dial(RawListener listener, Func<string, IPAddress[]> resolve, int connectTimeoutMs = TimeoutMs)
    {
        var node = new TestNode(1, options: options =>
            options with
            {
                ResolveHost = resolve,
                ConnectTimeoutMs = connectTimeoutMs,
            }
        );
        node.Network.UpdatePeers([new PeerAddress(new NodeId(2), $"node2.invalid:{listener.Port}")]);
        node.Network.Start(node.Handler);
        return node;
    }

    private static async Task AcceptAsync(RawListener listener, TestNode node, int count)
    {
        using RawPeer peer = await listener.AcceptAsync();
        await peer.AcceptHelloAsync(2, 1);
        await node.Handler.UntilAsync("connected", count);
    }

    private sealed class SlowSource(ITransferSource source) : ITransferSource
    {
        public ITransferReader? Open(ShardId shard, LogIndex atLeast)
        {
            Thread.Sleep(SlowMs);
            return source.Open(shard, atLeast);
        }
    }
}
