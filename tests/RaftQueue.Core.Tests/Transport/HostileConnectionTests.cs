using System.Net.Sockets;
using RaftQueue.Primitives;

namespace RaftQueue.Transport.Tests;

public sealed class HostileConnectionTests
{
    [Theory]
    [InlineData("garbage")]
    [InlineData("other kind")]
    [InlineData("invalid hello message")]
    [InlineData("too long")]
    [InlineData("absurd length")]
    [InlineData("bad checksum")]
    public async Task AnInvalidHelloIsClosedAndReported(string what)
    {
        await using var one = new TestNode(1);
        await using var two = new TestNode(2);
        one.Start(two);
        using RawPeer raw = await RawPeer.DialAsync(one);
        byte[] bytes = what switch
        {
            "garbage" => [.. Enumerable.Range(0, 500).Select(i => (byte)(i * 7))],
            "other kind" => RawPeer.Frame(FrameKind.Raft, [1]),
            "invalid hello message" => RawPeer.Frame(FrameKind.Hello, [1, 2, 3]),
            "too long" => RawPeer
                .Frame(FrameKind.Hello, new byte[FrameHeader.MaxPayloadBytesBeforeHandshake + 1])
                .AsSpan(0, FrameHeader.Size)
                .ToArray(),
            "absurd length" => FrameWithHugeLength(),
            _ => FrameWithFlippedBit(),
        };
        await raw.WriteAsync(bytes);
        await raw.UntilClosedAsync();
        await one.Handler.UntilAsync("refused");
        Assert.Null(one.Handler.Events.Single().Peer);
        two.Start(one);
        await one.UntilConnectedAsync(two);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(20)]
    [InlineData(60)]
    public async Task ACallerThatDoesNotFinishItsHelloIsClosed(int bytesSent)
    {
        await using var one = new TestNode(1, options: options => options with { HandshakeTimeoutMs = 200 });
        one.Start();
        using RawPeer raw = await RawPeer.DialAsync(one);
        try
        {
            await raw.WriteAsync(RawPeer.Frame(FrameKind.Hello, new byte[100]).AsSpan(0, bytesSent).ToArray());
        }
        catch (SocketException exception) when (exception.SocketErrorCode is SocketError.Shutdown or SocketError.ConnectionReset)
        {
            // On a busy machine, the node's handshake timeout can close the connection before the test writes. The node must
            // still report the timeout as its reason.
        }

        await raw.UntilClosedAsync();
        await one.Handler.UntilAsync("refused");
        Assert.EndsWith("no hello within 200 ms", one.Handler.Events.Single().Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("garbage")]
    [InlineData("absurd length")]
    [InlineData("bad checksum")]
    [InlineData("another sender")]
    [InlineData("a second hello")]
    [InlineData("fragment of nothing")]
    public async Task ANodeThatSendsGarbageLaterIsDisconnected(string what)
    {
        await using var one = new TestNode(1);
        await using var two = new TestNode(2);
        one.Network.UpdatePeers([two.Address]);
        one.Network.Start(one.Handler);
        using RawPeer raw = await RawPeer.HandshakenAsync(one, 2);
        await raw.WriteAsync(
            what switch
            {
                "garbage" => [.. Enumerable.Range(0, 500).Select(i => (byte)(i * 7))],
                "absurd length" => FrameWithHugeLength(),
                "bad checksum" => FrameWithFlippedBit(),
                "another sender" => RawPeer.Frame(FrameKind.Raft, [1], sender: 201, target: 100),
                "a second hello" => RawPeer.Frame(FrameKind.Hello, [1], sender: 200, target: 100),
                _ => RawPeer.Frame(FrameKind.Raft, [1], 200, 100, FrameFlags.Continues),
            }
        );
        await raw.UntilClosedAsync();
        await one.Handler.UntilAsync("disconnected");
        Assert.Equal("connected disconnected", string.Join(" ", one.Handler.Events.Select(item => item.What)));
    }

    [Fact]
    public async Task AStalledFrameDoesNotBlockOtherPeers()
    {
        await using var one = new TestNode(1);
        await using var two = new TestNode(2);
        await using var three = new TestNode(3);
        one.Network.UpdatePeers([two.Address, three.Address]);
        one.Network.Start(one.Handler);
        using RawPeer raw = await RawPeer.HandshakenAsync(one, 2);
        byte[] frame = RawPeer.Frame(FrameKind.Raft, new byte[200_000], 200, 100);
        await raw.WriteAsync(frame[..100_000]);
        three.Start(one);
        await one.UntilConnectedAsync(three);
        await three.UntilConnectedAsync(one);
        Assert.True(three.Send(one, [3]));
        await one.Handler.UntilAsync("received");
        Assert.Equal(three.Id, one.Handler.Events.Single(item => item.What == "received").Peer);
        await raw.WriteAsync(frame[100_000..]);
        await one.Handler.UntilAsync("received", 2);
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task ADialerSurvivesMalformedResponses()
    {
        using var listener = new RawListener();
        await using var one = new TestNode(1);
        one.Network.UpdatePeers([listener.AddressOf(2)]);
        one.Network.Start(one.Handler);
        using (RawPeer garbage = await listener.AcceptAsync())
            await garbage.WriteAsync(new byte[1_000]);
        using (RawPeer oversized = await listener.AcceptAsync())
            await oversized.WriteAsync(RawPeer.Frame(FrameKind.HelloReply, new byte[100_000]));
        using (RawPeer malformed = await listener.AcceptAsync())
            await malformed.WriteAsync(RawPeer.Frame(FrameKind.HelloReply, [1]));
        using RawPeer agreeing = await listener.AcceptAsync();
        await agreeing.AcceptHelloAsync(2, 1);
        await one.Handler.UntilAsync("connected");
    }

    [Fact]
    public async Task ADialerClosesASilentConnectionAndDialsAgain()
    {
        using var listener = new RawListener();
        await using var one = new TestNode(1, options: options => options with { HandshakeTimeoutMs = 200 });
        one.Network.UpdatePeers([listener.AddressOf(2)]);
        one.Network.Start(one.Handler);
        using RawPeer silent = await listener.AcceptAsync();
        await silent.UntilClosedAsync();
        using RawPeer next = await listener.AcceptAsync();
    }

    [Fact]
    public async Task AConnectionThatStopsReadingIsClosed()
    {
        await using var one = new TestNode(1, options: options => options with { UnacknowledgedMs = 200 });
        one.Network.UpdatePeers([new PeerAddress(new NodeId(2), "127.0.0.1:1")]);
        one.Network.Start(one.Handler);
        using RawPeer unresponsive = await RawPeer.HandshakenAsync(one, 2);
        await one.Handler.UntilAsync("connected");
        // Send more than the kernel's buffers can hold.
        for (int i = 0; i < 30; i++)
            one.Network.Send(new NodeId(2), FrameKind.Raft, default, urgent: false, new byte[1_000_000]);
        await one.Handler.UntilAsync("disconnected");
    }

    [Fact]
    public async Task InboundConnectionsAreBounded()
    {
        await using var one = new TestNode(1, options: options => options with { HandshakeTimeoutMs = 60_000 });
        await using var two = new TestNode(2);
        one.Network.UpdatePeers([two.Address]);
        one.Network.Start(one.Handler);
        var idle = new List<RawPeer>();
        for (int i = 0; i < 64; i++)
            idle.Add(await RawPeer.DialAsync(one));
        using RawPeer tooMany = await RawPeer.DialAsync(one);
        await tooMany.UntilClosedAsync();
        await one.Handler.UntilAsync("refused");
        Assert.EndsWith(
            "the limit of 64 inbound connections has been reached",
            one.Handler.Events.Single().Text,
            StringComparison.Ordinal
        );
        Assert.Equal(64, one.Network.InboundConnections);
        foreach (RawPeer peer in idle)
            peer.Dispose();
        while (one.Network.InboundConnections > 0)
            await Task.Delay(10);
        using RawPeer next = await RawPeer.HandshakenAsync(one, 2);
        await one.Handler.UntilAsync("connected");
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task TheSendQueueOfASlowPeerIsBoundedAndUrgentMessagesOvertakeIt()
    {
        await using var one = new TestNode(1);
        await using var two = new TestNode(2);
        one.Network.UpdatePeers([two.Address]);
        one.Network.Start(one.Handler);
        using RawPeer slow = await RawPeer.HandshakenAsync(one, 2);
        await one.Handler.UntilAsync("connected");
        byte[] bulk = new byte[64 * 1024];
        int accepted = 0;
        // Fill the send queue repeatedly. It keeps draining into the kernel's socket buffers, which hold a few MiB, until those
        // are full too.
        for (int rejections = 0; rejections < 50; rejections++)
        {
            while (one.Send(two, bulk))
                accepted++;
            await Task.Delay(2);
        }

        long acceptedBytes = (long)accepted * (bulk.Length + FrameHeader.Size);
        Assert.InRange(acceptedBytes, 31L << 20, 64L << 20);
        Assert.True(one.Send(two, [42], urgent: true));
        int bulkBefore = 0;
        while ((await slow.ReadAsync())!.Value.Payload is { Length: > 1 })
            bulkBefore++;
        Assert.True(bulkBefore < accepted, $"the urgent message arrived after all {accepted} bulk messages");
        for (int i = bulkBefore; i < accepted; i++)
            Assert.Equal(bulk.Length, (await slow.ReadAsync())!.Value.Payload.Length);
        Assert.True(one.Send(two, bulk));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task SmallMessagesToASlowPeerArriveIntactAndInOrder()
    {
        await using var one = new TestNode(1);
        await using var two = new TestNode(2);
        one.Network.UpdatePeers([two.Address]);
        one.Network.Start(one.Handler);
        using RawPeer slow = await RawPeer.HandshakenAsync(one, 2);
        await one.Handler.UntilAsync("connected");
        int accepted = 0;
        // Fill the send queue. The message length does not divide any kernel buffer size, so some messages are written to the
        // socket only partially.
        while (one.Send(two, Numbered(accepted)))
            accepted++;
        Assert.True(accepted * 9_001L > 32L << 20, $"{accepted} messages");
        for (int i = 0; i < accepted; i++)
        {
            Assert.True(
                (await slow.ReadAsync())!.Value.Payload.AsSpan().SequenceEqual(Numbered(i)),
                $"message {i} of {accepted}"
            );
        }
    }

    private static byte[] Numbered(int number)
    {
        byte[] payload = new byte[9_001];
        new Random(number).NextBytes(payload);
        return payload;
    }

    private static byte[] FrameWithHugeLength()
    {
        byte[] frame = RawPeer.Frame(FrameKind.Hello, [1], 200, 100);
        System.Buffers.Binary.BinaryPrimitives.WriteUInt32LittleEndian(frame.AsSpan(8), uint.MaxValue);
        return frame;
    }

    private static byte[] FrameWithFlippedBit()
    {
        byte[] frame = RawPeer.Frame(FrameKind.Hello, [1], 200, 100);
        frame[^1] ^= 1;
        return frame;
    }
}
