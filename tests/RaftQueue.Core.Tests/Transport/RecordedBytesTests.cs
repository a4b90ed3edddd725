using RaftQueue.Consensus;
using RaftQueue.Primitives;

namespace RaftQueue.Transport.Tests;

/// <summary>Pins the wire format, which nodes of different releases exchange during a rolling upgrade.</summary>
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
        FoundingId = 0x0102_0304_0506_0708,
        ListsTarget = true,
    };

    // the fields of release 1.1
    private static readonly string s_fieldsHex =
        "a74772c3bcc39f6502ccffa3312e30ce00010000ac71756f72756d2d6673796e6332ccc87fcfffffffffffffffffce7fffffffc3"
        + "d9206868686868686868686868686868686868686868686868686868686868686868"
        + "a0cdffffc3c3";

    private static readonly string s_handshakeHex = $"dc0013{s_fieldsHex}cf0102030405060708c3";

    [Fact]
    public void HandshakeKeepsItsBytes() => AssertBytes(s_handshakeHex, s_handshake);

    [Fact]
    public void TheHandshakeOfThePreviousReleaseHasNoFoundingId()
    {
        Assert.True(ControlMessageCodec.TryDecode(Convert.FromHexString("dc0011" + s_fieldsHex), out Handshake? earlier));
        Assert.Equal(s_handshake with { FoundingId = 0, ListsTarget = false }, earlier);
    }

    [Fact]
    public void HelloKeepsItsBytes()
    {
        var hello = new HelloMessage(ConnectionPurpose.Transfer, ReplacesExisting: true, s_handshake);
        AssertBytes("9401c3" + s_handshakeHex + "c3", hello with { WantsMtuProbe = true });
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
        AssertFrozen(hex, Wire.Encode(response));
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
        AssertFrozen(hex, Wire.Encode(new TransferHead(TransferOutcome.NotAvailable, new byte[] { 1, 2, 3 })));
        Assert.True(ControlMessageCodec.TryDecode(Convert.FromHexString(hex), out TransferHead? read));
        Assert.Equal(TransferOutcome.NotAvailable, read.Outcome);
        Assert.Equal([1, 2, 3], read.Info.ToArray());
    }

    [Fact]
    public void PageRequestKeepsItsBytes()
    {
        string hex = "9192930007cf00000001000000009303cd010005";
        AssertFrozen(hex, Wire.Encode(new PageRequest([new PageName(0, 7, 1UL << 32), new PageName(3, 256, 5)])));
        Assert.True(ControlMessageCodec.TryDecode(Convert.FromHexString("9191930007cf0000000100000000"), out PageRequest? read));
        Assert.Equal([new PageName(0, 7, 1UL << 32)], read.Names);
    }

    [Fact]
    public void PageResponseKeepsItsBytes()
    {
        string hex = "92c4020100c403010203";
        AssertFrozen(hex, Wire.Encode(new PageResponse([true, false], new byte[] { 1, 2, 3 })));
        Assert.True(ControlMessageCodec.TryDecode(Convert.FromHexString(hex), out PageResponse? read));
        Assert.Equal([true, false], read.Found);
        Assert.Equal([1, 2, 3], read.Contents.ToArray());
    }

    [Fact]
    public void FrameKeepsItsBytes()
    {
        byte[] frame = [.. new byte[FrameHeader.Size], 0xab, 0xcd];
        var header = new FrameHeader(
            FrameKind.Forward,
            FrameFlags.Urgent,
            new ShardId(3),
            2,
            new Incarnation(100),
            new Incarnation(200)
        );
        header.Seal(frame);
        AssertFrozen("7251 14 04 0300 0000 02000000 6400000000000000 c800000000000000 55d570ad abcd", frame);
        Assert.True(FrameHeader.TryRead(frame, out FrameHeader read));
        Assert.Equal(header, read);
    }

    [Fact]
    public void KindsKeepTheirNumbers()
    {
        FrameKind[] frames =
        [
            FrameKind.Hello,
            FrameKind.HelloReply,
            FrameKind.BootstrapRequest,
            FrameKind.BootstrapResponse,
            FrameKind.Ping,
            FrameKind.Pong,
            FrameKind.Raft,
            FrameKind.Forward,
            FrameKind.TransferRequest,
            FrameKind.TransferHead,
            FrameKind.PageRequest,
            FrameKind.PageResponse,
            FrameKind.Goodbye,
        ];
        AssertFrozen("01 02 03 04 05 06 0a 14 1e 1f 20 21 28", [.. frames.Select(kind => (byte)kind)]);
        MessageKind[] messages =
        [
            MessageKind.PreVote,
            MessageKind.PreVoteReply,
            MessageKind.Vote,
            MessageKind.VoteReply,
            MessageKind.Append,
            MessageKind.AppendReply,
            MessageKind.Heartbeat,
            MessageKind.HeartbeatReply,
            MessageKind.TimeoutNow,
            MessageKind.CheckpointOffer,
        ];
        AssertFrozen("01 02 03 04 05 06 07 08 09 0a", [.. messages.Select(kind => (byte)kind)]);
    }

    [Fact]
    public void RaftMessageKeepsItsBytes()
    {
        const string Hex =
            "0100 0100 5000 0000 06 05 0200 03000000 04000000 00000000 0500000000000000 0600000000000000 0700000000000000"
            + "0800000000000000 0900000000000000 0a00000000000000 0b00000000000000 0c00000000000000";
        var message = new Message
        {
            Kind = MessageKind.AppendReply,
            Reject = true,
            Unfit = true,
            Shard = new ShardId(2),
            From = new NodeId(3),
            To = new NodeId(4),
            Term = new Term(5),
            Index = new LogIndex(6),
            LogTerm = new Term(7),
            Commit = new LogIndex(8),
            HintIndex = new LogIndex(9),
            HintTerm = new Term(10),
            Context = 11,
            WallUnixMs = 12,
        };
        byte[] payload = MessageCodecTests.Encode([message]);
        AssertFrozen(Hex, payload);
        var read = new List<Message>();
        Assert.True(MessageCodec.TryDecode(payload, read));
        AssertFrozen(Hex, MessageCodecTests.Encode(read));
    }

    private static void AssertBytes<T>(string hex, T message)
        where T : class, IControlMessage<T>
    {
        AssertFrozen(hex, Wire.Encode(message));
        Assert.True(ControlMessageCodec.TryDecode(Convert.FromHexString(hex), out T? read));
        Assert.Equal(message, read);
    }

    private static void AssertFrozen(string hex, byte[] actual) =>
        Assert.True(
            actual.AsSpan().SequenceEqual(Convert.FromHexString(hex.Replace(" ", "", StringComparison.Ordinal))),
            "These bytes are frozen, because earlier releases exchange them with this one. A format may only grow as "
                + "docs/internals/formats.md describes, and the recorded bytes must remain readable."
                + $"\nRecorded: {hex}\nActual: {Convert.ToHexStringLower(actual)}"
        );
}
