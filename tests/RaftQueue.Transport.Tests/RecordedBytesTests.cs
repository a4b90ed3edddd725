using RaftQueue.Primitives;

namespace RaftQueue.Transport.Tests;

/// <summary>
/// Pins the wire format of control messages. Other versions must be able to decode them in order to report which setting differs.
/// </summary>
public sealed class RecordedBytesTests
{
    private static readonly Handshake s_handshake = new()
    {
        MinClusterVersion = 2,
        MaxClusterVersion = 255,
        ReleaseVersion = "1.0",
        ClusterId = "Grüße",
        Shards = 65_536,
        Durability = "quorum-fsync",
        HeartbeatMs = 50,
        ElectionTimeoutMs = 200,
        Node = new NodeId(127),
        Incarnation = new Incarnation(ulong.MaxValue),
        Target = new NodeId(int.MaxValue),
        Blank = true,
        HttpAddress = new string('h', 32),
        PeerAddress = "",
        Process = 65_535,
    };

    private static readonly string s_handshakeHex =
        "9fa74772c3bcc39f6502ccffa3312e30ce00010000ac71756f72756d2d6673796e6332ccc87fcfffffffffffffffffce7fffffffc3"
        + "d9206868686868686868686868686868686868686868686868686868686868686868"
        + "a0cdffff";

    [Fact]
    public void HandshakeKeepsItsBytes() => AssertBytes(s_handshakeHex, s_handshake);

    [Fact]
    public void HelloKeepsItsBytes()
    {
        var hello = new HelloMessage(ConnectionPurpose.Transfer, ReplacesExisting: true, s_handshake);
        AssertBytes("9301c3" + s_handshakeHex, hello);
    }

    [Fact]
    public void GoodbyeKeepsItsBytes()
    {
        var goodbye = new GoodbyeMessage(GoodbyeMessage.Cause.AlreadyRunning, new string('g', 300));
        string hex = "9203da012c" + string.Concat(Enumerable.Repeat("67", 300));
        AssertBytes(hex, goodbye);
    }

    [Fact]
    public void BootstrapResponseKeepsItsBytes()
    {
        var response = new BootstrapResponse
        {
            Incarnation = new Incarnation(5),
            ClusterId = "c",
            Shards = 3,
            MembersDigest = 1UL << 63,
            BlankShards = [true, false, true],
            States = [7, 0, 0],
        };
        string hex = "9605a16303cf8000000000000000c40301000193070000";
        Assert.Equal(hex, Hex(response));
        Assert.True(BootstrapResponse.TryDecode(Convert.FromHexString(hex), out BootstrapResponse? read));
        Assert.Equal(response.BlankShards, read.BlankShards);
        Assert.Equal(response.States, read.States);
        Assert.Equal(response, read with { BlankShards = response.BlankShards, States = response.States });
    }

    [Fact]
    public void TransferRequestKeepsItsBytes()
    {
        var request = new TransferRequest(new ShardId(65_535), new LogIndex(1L << 40));
        AssertBytes("92cdffffcf0000010000000000", request);
    }

    [Fact]
    public void TransferHeadKeepsItsBytes()
    {
        string hex = "9201c403010203";
        Assert.Equal(hex, Hex(new TransferHead(TransferOutcome.NotAvailable, new byte[] { 1, 2, 3 })));
        Assert.True(ControlMessageCodec.TryDecode(Convert.FromHexString(hex), out TransferHead? read));
        Assert.Equal(TransferOutcome.NotAvailable, read.Outcome);
        Assert.Equal([1, 2, 3], read.Info.ToArray());
    }

    [Fact]
    public void PageRequestKeepsItsBytes()
    {
        string hex = "9192930007cf00000001000000009303cd010005";
        Assert.Equal(hex, Hex(new PageRequest([new PageName(0, 7, 1UL << 32), new PageName(3, 256, 5)])));
        Assert.True(ControlMessageCodec.TryDecode(Convert.FromHexString("9191930007cf0000000100000000"), out PageRequest? read));
        Assert.Equal([new PageName(0, 7, 1UL << 32)], read.Names);
    }

    [Fact]
    public void PageResponseKeepsItsBytes()
    {
        string hex = "92c4020100c403010203";
        Assert.Equal(hex, Hex(new PageResponse([true, false], new byte[] { 1, 2, 3 })));
        Assert.True(ControlMessageCodec.TryDecode(Convert.FromHexString(hex), out PageResponse? read));
        Assert.Equal([true, false], read.Found);
        Assert.Equal([1, 2, 3], read.Contents.ToArray());
    }

    private static void AssertBytes<T>(string hex, T message)
        where T : class, IControlMessage<T>
    {
        Assert.Equal(hex, Hex(message));
        Assert.True(ControlMessageCodec.TryDecode(Convert.FromHexString(hex), out T? read));
        Assert.Equal(message, read);
    }

    private static string Hex<T>(T message)
        where T : IControlMessage<T> => Convert.ToHexString(Wire.Encode(message)).ToLowerInvariant();
}
