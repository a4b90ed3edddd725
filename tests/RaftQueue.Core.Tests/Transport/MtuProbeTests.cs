using RaftQueue.Primitives;

namespace RaftQueue.Transport.Tests;

/// <summary>Checks that a connection is used only if large packets pass in both directions.</summary>
public sealed class MtuProbeTests
{
    private const int JumboFrameBytes = 9_216;

    [Fact]
    public async Task AListenerConnectsOnlyAfterItsProbeIsAnswered()
    {
        await using TestNode one = StartedNode();
        using RawPeer raw = await RawPeer.DialAsync(one);
        var hello = new HelloMessage(ConnectionPurpose.Peer, false, TestNode.HandshakeOf(2, 1)) { WantsMtuProbe = true };
        await raw.WriteAsync(RawPeer.Frame(FrameKind.Hello, Wire.Encode(hello)));
        byte[] padding = await ExpectPaddedAsync(raw, FrameKind.Ping);
        Assert.Empty(one.Handler.Events);
        await raw.WriteAsync(RawPeer.Frame(FrameKind.Pong, padding));
        Assert.Equal(FrameKind.HelloReply, (await raw.ReadAsync())?.Header.Kind);
    }

    [Fact]
    public async Task ADialerAsksForAProbeAndNamesTheMtuIfItFails()
    {
        using var listener = new RawListener();
        await using var one = new TestNode(1);
        one.Network.UpdatePeers([listener.AddressOf(2)]);
        one.Network.Start(one.Handler);
        using RawPeer raw = await listener.AcceptAsync();
        byte[] payload = (await raw.ReadAsync())!.Value.Payload;
        Assert.True(ControlMessageCodec.TryDecode(payload, out HelloMessage? hello) && hello.WantsMtuProbe);
        await raw.WriteAsync(RawPeer.Frame(FrameKind.Ping, MtuProbe.Padding.Span));
        await ExpectPaddedAsync(raw, FrameKind.Pong);
        raw.Reset();
        string reason = await one.Handler.FirstDialFailure.Task.WaitAsync(TimeSpan.FromSeconds(90));
        Assert.Contains("check the MTU", reason, StringComparison.Ordinal);
    }

    [Fact]
    public async Task ABrokenConnectionCausesAProbeOfTheOthers()
    {
        await using TestNode one = StartedNode();
        using RawPeer two = await RawPeer.HandshakenAsync(one, 2);
        using RawPeer three = await RawPeer.HandshakenAsync(one, 3);
        await three.WriteAsync(RawPeer.Frame(FrameKind.Ping, MtuProbe.Padding.Span, 300, 100));
        await ExpectPaddedAsync(three, FrameKind.Pong);
        three.Reset();
        await ExpectPaddedAsync(two, FrameKind.Ping);
    }

    private static async Task<byte[]> ExpectPaddedAsync(RawPeer peer, FrameKind kind)
    {
        (FrameHeader header, byte[] payload) = (await peer.ReadAsync())!.Value;
        Assert.Equal(kind, header.Kind);
        Assert.True(payload.Length > JumboFrameBytes);
        return payload;
    }

    private static TestNode StartedNode()
    {
        var node = new TestNode(1);
        node.Network.UpdatePeers([new PeerAddress(new NodeId(2), "127.0.0.1:1"), new PeerAddress(new NodeId(3), "127.0.0.1:1")]);
        node.Network.Start(node.Handler);
        return node;
    }
}
