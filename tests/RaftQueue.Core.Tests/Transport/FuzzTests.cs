using FsCheck;
using FsCheck.Fluent;
using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Transport.Tests;

/// <summary>Checks that no decoder of peer input throws, hangs or allocates disproportionately.</summary>
public sealed class FuzzTests
{
    private const int AllowedPerByte = 64;
    private const int AllowedAlways = 512 * 1024;
    private static readonly Config s_config = Config.QuickThrowOnFailure.WithMaxTest(TestRuns.Times(2_000));

    private static readonly Gen<byte[]> s_garbage = Gen.Sized(size => Gen.ArrayOf(ArbMap.Default.GeneratorFor<byte>(), size * 4));

    [Fact]
    public void Messages() =>
        Fuzz(Wire.Messages.ArrayOf().Select(messages => MessageCodecTests.Encode(messages)), bytes =>
            MessageCodec.TryDecode(bytes, [])
        );

    [Fact]
    public void Handshakes() =>
        Fuzz(Wire.Handshakes.Select(item => Wire.Encode(item)), bytes => ControlMessageCodec.TryDecode(bytes, out Handshake? _));

    [Fact]
    public void Hellos() =>
        Fuzz(Wire.Handshakes.Select(item => Wire.Encode(new HelloMessage(ConnectionPurpose.Transfer, true, item))), bytes =>
            ControlMessageCodec.TryDecode(bytes, out HelloMessage? _)
        );

    [Fact]
    public void Goodbyes() =>
        Fuzz(
            Gen.Elements("", "why", new string('x', 300))
                .Select(why => Wire.Encode(new GoodbyeMessage(GoodbyeMessage.Cause.Rejected, why))),
            bytes => ControlMessageCodec.TryDecode(bytes, out GoodbyeMessage? _)
        );

    [Fact]
    public void BootstrapResponses() =>
        Fuzz(
            Gen.ArrayOf(Gen.Elements(true, false))
                .Select(blank =>
                    Wire.Encode(
                        new BootstrapResponse
                        {
                            ClusterId = "c",
                            Incarnation = new Incarnation(5),
                            MembersDigest = 6,
                            Shards = blank.Length,
                            BlankShards = blank,
                        }
                    )
                ),
            bytes => BootstrapResponse.TryDecode(bytes, out _)
        );

    [Fact]
    public void TransferRequests() =>
        Fuzz(
            Gen.Choose(0, ushort.MaxValue)
                .Select(shard => Wire.Encode(new TransferRequest(new ShardId((ushort)shard), new LogIndex(9)))),
            bytes => ControlMessageCodec.TryDecode(bytes, out TransferRequest? _)
        );

    [Fact]
    public void TransferHeads() =>
        Fuzz(s_garbage.Select(info => Wire.Encode(new TransferHead(TransferOutcome.Opened, info))), bytes =>
            ControlMessageCodec.TryDecode(bytes, out TransferHead? _)
        );

    [Theory]
    [InlineData("")]
    [InlineData("c0")]
    [InlineData("90")]
    [InlineData("9100")]
    [InlineData("92c0c0")]
    [InlineData("93c0c0c0")]
    [InlineData("9300c290")] // a hello with an empty handshake
    [InlineData("920000c0")] // a transfer request with a trailing byte
    [InlineData("96cd0100a1630206c4020000c0")] // a bootstrap response without its list of states
    [InlineData("ddffffffff")]
    [InlineData("dd7fffffff00")]
    [InlineData("df7fffffff00")]
    public void GarbageNeverDecodesAsAControlMessage(string hex)
    {
        byte[] bytes = Convert.FromHexString(hex);
        Assert.False(ControlMessageCodec.TryDecode(bytes, out Handshake? _));
        Assert.False(ControlMessageCodec.TryDecode(bytes, out HelloMessage? _));
        Assert.False(ControlMessageCodec.TryDecode(bytes, out GoodbyeMessage? _));
        Assert.False(BootstrapResponse.TryDecode(bytes, out _));
        Assert.False(ControlMessageCodec.TryDecode(bytes, out TransferRequest? _));
        Assert.False(ControlMessageCodec.TryDecode(bytes, out TransferHead? _));
        Assert.False(ControlMessageCodec.TryDecode(bytes, out PageRequest? _));
        Assert.False(ControlMessageCodec.TryDecode(bytes, out PageResponse? _));
    }

    [Fact]
    public void PageRequests() =>
        Fuzz(
            Wire.PageNames.ArrayOf().Select(names => Wire.Encode(new PageRequest([.. names.Take(TransferLimits.MaxNames)]))),
            bytes => ControlMessageCodec.TryDecode(bytes, out PageRequest? _)
        );

    [Fact]
    public void PageResponses()
    {
        PageName[] names = [new(3, 0, 5), new(0, 7, 9), new(1, 2, 3)];
        Fuzz(
            s_garbage.Select(content =>
                Wire.Encode(
                    new PageResponse(
                        [true, false, true],
                        (byte[])[.. content, .. new byte[Math.Max(0, (2 * PageName.NodeBytes) - content.Length)]]
                    )
                )
            ),
            bytes => ControlMessageCodec.TryDecode(bytes, out PageResponse? response) && response.ToResult(names) is not null
        );
    }

    [Fact]
    public void Frames() =>
        Fuzz(
            from first in s_garbage
            from second in s_garbage
            from flags in Gen.Choose(0, 7)
            select (byte[])
                [
                    .. RawPeer.Frame(FrameKind.Raft, first, flags: (FrameFlags)flags),
                    .. RawPeer.Frame(FrameKind.Forward, second, flags: (FrameFlags)flags),
                ],
            Parse,
            allowedAlways: FrameHeader.MaxMessageBytes + AllowedAlways
        );

    private static void Fuzz(Gen<byte[]> valid, Func<byte[], bool> decode, long allowedAlways = AllowedAlways)
    {
        Prop.ForAll(s_garbage.ToArbitrary(), bytes => Survives(bytes, decode, allowedAlways)).Check(s_config);
        Prop.ForAll(Wire.Corrupted(valid).ToArbitrary(), bytes => Survives(bytes, decode, allowedAlways)).Check(s_config);
        bool anyAccepted = false;
        Prop.ForAll(valid.ToArbitrary(), bytes =>
            {
                anyAccepted |= decode(bytes);
                return true;
            })
            .Check(Config.QuickThrowOnFailure);
        Assert.True(anyAccepted, "the generator produces no input that the decoder accepts");
    }

    private static bool Survives(byte[] bytes, Func<byte[], bool> decode, long allowedAlways)
    {
        long before = GC.GetAllocatedBytesForCurrentThread();
        decode(bytes);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, allowedAlways + ((long)bytes.Length * AllowedPerByte));
        return true;
    }

    private static bool Parse(byte[] stream)
    {
        using var parser = new FrameParser();
        var joiner = new MessageJoiner();
        bool any = false;
        while (true)
        {
            FrameParser.ParseResult found = parser.Take(out FrameHeader header, out byte[] payload);
            if (found == FrameParser.ParseResult.Corrupt)
                return any;
            if (found == FrameParser.ParseResult.Frame)
            {
                any = true;
                if (!joiner.TryAdd(header, payload, out _))
                    return any;
                continue;
            }

            if (stream.Length == 0)
                return any;
            Memory<byte> room = parser.NextBuffer();
            int count = Math.Min(room.Length, stream.Length);
            stream.AsSpan(0, count).CopyTo(room.Span);
            stream = stream[count..];
            parser.Advance(count);
        }
    }
}
