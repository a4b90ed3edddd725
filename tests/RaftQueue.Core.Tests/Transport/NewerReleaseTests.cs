using System.Buffers.Binary;
using MessagePack;
using RaftQueue.Consensus;
using RaftQueue.Primitives;

namespace RaftQueue.Transport.Tests;

/// <summary>Extends each transmitted structure as a newer release may, and reads it with this one.</summary>
public sealed class NewerReleaseTests
{
    private const FrameKind UnknownKind = (FrameKind)99;

    [Theory]
    [InlineData("9101", 1, -1, -1)]
    [InlineData("920102", 1, 2, -1)]
    [InlineData("93010203", 1, 2, 3)]
    [InlineData("9401020391a178", 1, 2, 3)]
    public void AbsentOptionalFieldsHaveTheirDefaults(string hex, int required, int first, int second)
    {
        Assert.Equal(new GrownMessage(required) { First = first, Second = second }, Decode<GrownMessage>(hex));
        Assert.False(ControlMessageCodec.TryDecode(new byte[] { 0x90 }, out GrownMessage? _));
    }

    [Fact]
    public void OptionalFieldsAreWritten() =>
        Assert.Equal([0x93, 1, 2, 3], Wire.Encode(new GrownMessage(1) { First = 2, Second = 3 }));

    [Fact]
    public void PageNamesCanGainFields() =>
        Assert.Equal([new PageName(0, 7, 5), new PageName(0, 8, 6)], Decode<PageRequest>("92929400070591a1789300080601").Names);

    [Fact]
    public void AnUnknownGoodbyeCauseIsARejectionWithItsReason() =>
        Assert.Equal(new GoodbyeMessage(GoodbyeMessage.Cause.Rejected, "x"), Decode<GoodbyeMessage>("9263a178"));

    [Theory]
    [InlineData("9202c400")]
    [InlineData("9263c400")]
    public void AnUnknownTransferOutcomeOpensNothing(string hex) =>
        Assert.Equal(TransferOutcome.NotAvailable, Decode<TransferHead>(hex).Outcome);

    [Fact]
    public async Task AConnectionWithAnUnknownPurposeIsRejectedWithAReason()
    {
        await using TestNode one = StartedNode();
        using RawPeer raw = await RawPeer.DialAsync(one);
        await raw.HelloAsync(TestNode.HandshakeOf(2, 1), purpose: (ConnectionPurpose)9);
        (FrameHeader Header, byte[] Payload)? reply = await raw.ReadAsync();
        Assert.Equal(FrameKind.Goodbye, reply?.Header.Kind);
        var expected = new GoodbyeMessage(
            GoodbyeMessage.Cause.Rejected,
            "node 1 runs an earlier release that has no connections of purpose 9"
        );
        Assert.Equal(expected, Decode<GoodbyeMessage>(Convert.ToHexString(reply!.Value.Payload)));
        Assert.Equal(expected.Reason, Assert.Single(one.Handler.Events).Text);
    }

    [Fact]
    public async Task UnknownFramesFlagsAndReservedBytesDoNotBreakAPeerConnection()
    {
        await using TestNode one = StartedNode();
        using RawPeer raw = await RawPeer.HandshakenAsync(one, 2);
        byte[] known = RawPeer.Frame(FrameKind.Raft, [42], 200, 100, (FrameFlags)0xf8);
        known[6] = known[7] = 0xff;
        BinaryPrimitives.WriteUInt32LittleEndian(known.AsSpan(28), Crc32C.Append(Crc32C.Compute(known.AsSpan(0, 28)), [42]));
        await raw.WriteAsync([.. UnknownMessages(), .. known]);
        await one.Handler.UntilAsync(events => events.Exists(item => item.What is "received" or "disconnected"));
        Assert.Equal(
            [("connected", null), ("ignored", UnknownKind), ("ignored", UnknownKind), ("received", FrameKind.Raft)],
            one.Handler.Events.Select(item => (item.What, item.Kind))
        );
        Assert.Equal([42], one.Handler.Events[^1].Payload);
    }

    [Fact]
    public async Task UnknownFramesDoNotBreakATransfer()
    {
        await using TestNode one = StartedNode();
        using RawPeer raw = await RawPeer.HandshakenAsync(one, 2, purpose: ConnectionPurpose.Transfer);
        await raw.WriteAsync([.. UnknownMessages(), .. RawPeer.Frame(FrameKind.TransferRequest, [0x92, 3, 0], 200, 100)]);
        Assert.Equal(FrameKind.TransferHead, (await raw.ReadAsync())?.Header.Kind);
        Assert.Equal(2, one.Handler.Count("ignored"));
    }

    [Fact]
    public async Task ACorruptFrameOfAnUnknownKindClosesTheConnection()
    {
        await using TestNode one = StartedNode();
        using RawPeer raw = await RawPeer.HandshakenAsync(one, 2);
        byte[] frame = RawPeer.Frame(FrameKind.Raft, [1], 200, 100);
        frame[2] = (byte)UnknownKind;
        await raw.WriteAsync(frame);
        await raw.UntilClosedAsync();
        Assert.Equal(0, one.Handler.Count("ignored"));
    }

    [Fact]
    public void RaftMessagesCanGainFieldsFlagsAndKinds()
    {
        var append = new Message
        {
            Kind = MessageKind.Append,
            From = new NodeId(1),
            To = new NodeId(2),
            Index = new LogIndex(5),
            Entries = [Wire.Entry(default, new LogIndex(6), 10)],
        };
        byte[] plain = MessageCodecTests.Encode([append]);
        byte[] longer = [.. plain[8..88], .. Enumerable.Repeat((byte)0xff, 12), .. plain[88..]];
        longer[1] |= 0xf8;
        byte[] unknown = [99, .. longer[1..]];
        byte[] payload = [1, 0, 3, 0, 92, 0, 0xff, 0xff, .. longer, .. unknown, .. longer];
        var read = new List<Message>();
        Assert.True(MessageCodec.TryDecode(payload, read));
        Assert.Equal(MessageCodecTests.Encode([append, append]), MessageCodecTests.Encode(read));
        Assert.False(MessageCodec.TryDecode((byte[])[1, 0, 1, 0, 79, 0, 0, 0, .. new byte[79]], []));
    }

    private static T Decode<T>(string hex)
        where T : class, IControlMessage<T>
    {
        Assert.True(ControlMessageCodec.TryDecode(Convert.FromHexString(hex), out T? message));
        return message;
    }

    /// <summary>Returns two messages of an unknown kind, the second of them in two fragments.</summary>
    private static byte[] UnknownMessages() =>
        [
            .. RawPeer.Frame(UnknownKind, [1], 200, 100),
            .. RawPeer.Frame(UnknownKind, [2, 0, 0, 0, 1], 200, 100, FrameFlags.MoreFollows),
            .. RawPeer.Frame(UnknownKind, [2], 200, 100, FrameFlags.Continues),
        ];

    private static TestNode StartedNode()
    {
        var node = new TestNode(1);
        node.Network.UpdatePeers([new PeerAddress(new NodeId(2), "127.0.0.1:1")]);
        node.Network.Start(node.Handler);
        return node;
    }

    /// <summary>A control message to which a later release has added two fields.</summary>
    private sealed record GrownMessage(int Required) : IControlMessage<GrownMessage>
    {
        public int First { get; init; } = -1;

        public int Second { get; init; } = -1;

        public static int FieldCount => 1;

        public static int OptionalFieldCount => 2;

        public static GrownMessage ReadFields(ref MessagePackReader reader) => new(reader.ReadInt32());

        public static GrownMessage ReadOptionalField(GrownMessage message, int position, ref MessagePackReader reader) =>
            position == 0 ? message with { First = reader.ReadInt32() } : message with { Second = reader.ReadInt32() };

        public void WriteFields(ref MessagePackWriter writer)
        {
            writer.WriteInt32(Required);
            writer.WriteInt32(First);
            writer.WriteInt32(Second);
        }

        public bool IsValid() => true;
    }
}
