using FsCheck;
using FsCheck.Fluent;
using RaftQueue.Consensus;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Transport.Tests;

public sealed class MessageCodecTests
{
    [Fact]
    public void MessagesRoundTrip() =>
        Prop.ForAll(Wire.Messages.ArrayOf().ToArbitrary(), messages =>
            {
                byte[] payload = Encode(messages);
                Assert.Equal(8 + messages.Sum(MessageCodec.EncodedBytes), payload.Length);
                var read = new List<Message> { new() };
                Assert.True(MessageCodec.TryDecode(payload, read));
                Assert.Equal(messages.Length, read.Count - 1);
                for (int i = 0; i < messages.Length; i++)
                    Same(messages[i], read[i + 1]);
                return true;
            })
            .Check(Config.QuickThrowOnFailure);

    [Fact]
    public void EntriesAreSlicesOfThePayload()
    {
        byte[] payload = Encode([Append(new LogIndex(5), Wire.Entry(new ShardId(2), new LogIndex(6), 10))]);
        var read = new List<Message>();
        Assert.True(MessageCodec.TryDecode(payload, read));
        Assert.True(
            System.Runtime.InteropServices.MemoryMarshal.TryGetArray(read[0].Entries[0].Bytes, out ArraySegment<byte> slice)
        );
        Assert.Same(payload, slice.Array);
    }

    [Fact]
    public void TheEncodedStartFollowedByTheEntryEqualsTheFullPayload()
    {
        Message message = Append(new LogIndex(5), Wire.Entry(new ShardId(2), new LogIndex(6), 10));
        using var start = new PooledBuffer();
        MessageCodec.EncodeStart(message, start);
        byte[] whole = [.. start.WrittenSpan, .. message.Entries[0].Bytes.Span];
        Assert.Equal(Encode([message]), whole);
    }

    [Fact]
    public void NonContiguousEntriesAndEntriesOfAnotherShardAreRejected()
    {
        LogEntry six = Wire.Entry(new ShardId(2), new LogIndex(6), 10);
        LogEntry seven = Wire.Entry(new ShardId(2), new LogIndex(7), 10);
        Assert.True(Decodes(Append(new LogIndex(5), six, seven)));
        Assert.False(Decodes(Append(new LogIndex(5), seven, six)));
        Assert.False(Decodes(Append(new LogIndex(5), six, six)));
        Assert.False(Decodes(Append(new LogIndex(4), six)));
        Assert.False(Decodes(Append(new LogIndex(long.MaxValue), six)));
        Assert.False(Decodes(Append(new LogIndex(5), Wire.Entry(new ShardId(3), new LogIndex(6), 10))));
        Assert.False(
            Decodes(
                new Message
                {
                    Kind = MessageKind.Heartbeat,
                    Shard = new ShardId(2),
                    From = new NodeId(1),
                    To = new NodeId(2),
                    Index = new LogIndex(5),
                    Entries = [six],
                }
            )
        );
    }

    [Fact]
    public void AFlippedBitInAnEntryIsDetectedAndYieldsNoMessages()
    {
        byte[] payload = Encode([Append(new LogIndex(5), Wire.Entry(new ShardId(2), new LogIndex(6), 10))]);
        int entries = payload.Length - EntryHeader.Size - CommandFrame.HeaderSize - 10;
        for (int bit = entries * 8; bit < payload.Length * 8; bit++)
        {
            byte[] corrupted = [.. payload];
            corrupted[bit / 8] ^= (byte)(1 << (bit % 8));
            var read = new List<Message>();
            Assert.False(MessageCodec.TryDecode(corrupted, read));
            Assert.Empty(read);
        }
    }

    /// <summary>
    /// A heartbeat reply stores <c>ApplyStuckMs</c> plus one in its otherwise unused hint field, so that zero means none. This is
    /// compatible with versions that do not know the value, because they write zero there and ignore the field when reading.
    /// </summary>
    [Theory]
    [InlineData(null, 0)]
    [InlineData(0L, 1)]
    [InlineData(750L, 751)]
    public void TheApplyStallDurationIsEncodedInTheHintField(long? stuckMs, long onTheWire)
    {
        byte[] payload = Encode([
            new Message
            {
                Kind = MessageKind.HeartbeatReply,
                From = new NodeId(2),
                To = new NodeId(1),
                ApplyStuckMs = stuckMs,
            },
        ]);
        Assert.Equal(onTheWire, System.Buffers.Binary.BinaryPrimitives.ReadInt64LittleEndian(payload.AsSpan(8 + 48)));
        var read = new List<Message>();
        Assert.True(MessageCodec.TryDecode(payload, read));
        Assert.Equal(stuckMs, read[0].ApplyStuckMs);
    }

    [Fact]
    public void AnImpossibleCountCausesNoLargeAllocation()
    {
        byte[] payload = Encode([Append(new LogIndex(5), Wire.Entry(new ShardId(2), new LogIndex(6), 10))]);
        System.Buffers.Binary.BinaryPrimitives.WriteInt32LittleEndian(payload.AsSpan(8 + 12), int.MaxValue);

        // Take the minimum of three rounds, because the runtime may allocate once on this thread when it compiles code. If the
        // decoder itself allocated, every round would show it.
        long allocated = long.MaxValue;
        for (int round = 0; round < 3; round++)
        {
            long before = GC.GetAllocatedBytesForCurrentThread();
            Assert.False(MessageCodec.TryDecode(payload, []));
            allocated = Math.Min(allocated, GC.GetAllocatedBytesForCurrentThread() - before);
        }

        Assert.InRange(allocated, 0, 10_000);
    }

    internal static byte[] Encode(IReadOnlyList<Message> messages)
    {
        using var buffer = new PooledBuffer();
        MessageCodec.Encode(messages, buffer);
        return buffer.WrittenSpan.ToArray();
    }

    private static bool Decodes(Message message) => MessageCodec.TryDecode(Encode([message]), []);

    private static Message Append(LogIndex previous, params LogEntry[] entries) =>
        new()
        {
            Kind = MessageKind.Append,
            Shard = new ShardId(2),
            From = new NodeId(1),
            To = new NodeId(2),
            Term = new Term(3),
            Index = previous,
            Entries = entries,
        };

    private static void Same(Message expected, Message actual)
    {
        Assert.Equal(
            (expected.Kind, expected.Shard, expected.From, expected.To, expected.Term, expected.Index, expected.LogTerm),
            (actual.Kind, actual.Shard, actual.From, actual.To, actual.Term, actual.Index, actual.LogTerm)
        );
        Assert.Equal(
            (
                expected.Commit,
                expected.Reject,
                expected.HintIndex,
                expected.HintTerm,
                expected.Force,
                expected.Context,
                expected.WallUnixMs
            ),
            (actual.Commit, actual.Reject, actual.HintIndex, actual.HintTerm, actual.Force, actual.Context, actual.WallUnixMs)
        );
        Assert.Equal(expected.ApplyStuckMs, actual.ApplyStuckMs);
        Assert.Equal(
            expected.Entries.Select(entry => entry.Bytes.ToArray()),
            actual.Entries.Select(entry => entry.Bytes.ToArray())
        );
    }
}
