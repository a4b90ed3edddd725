using System.Buffers.Binary;
using RaftQueue.Consensus;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Transport;

/// <summary>Encodes consensus messages as the payload of a frame.</summary>
/// <remarks>
/// The layout is little-endian: format u16, count u16, size of a message's fixed part u16, reserved u16, and then each message as
/// its fixed part followed by its entries in their on-disk format, which includes their length. The fixed part is: kind u8, flags
/// u8 (1 reject, 2 force, 4 unfit), shard u16, from i32, to i32, entry count i32, then term, index, log term, commit, hint index
/// and hint term as i64, context u64, and wall clock i64. Any further fields and flags come from a newer release and are ignored.
/// In a HeartbeatReply, the hint index holds 1 + <see cref="Message.ApplyStuckMs"/>, or 0 if that is not reported.
/// <see cref="Message.FromIncarnation"/> is not encoded, because the frame header carries it.
/// </remarks>
public static class MessageCodec
{
    /// <summary>The maximum number of messages in one payload.</summary>
    public const int MaxMessages = ushort.MaxValue;

    private const ushort Format = 1;
    private const int PrefixBytes = 8;
    private const int FixedBytes = 80;
    private const byte RejectFlag = 1;
    private const byte ForceFlag = 2;
    private const byte UnfitFlag = 4;

    /// <summary>
    /// Returns the encoded size of <paramref name="message"/>, excluding the few bytes of the payload's prefix.
    /// </summary>
    public static long EncodedBytes(Message message)
    {
        long bytes = FixedBytes;
        for (int i = 0; i < message.Entries.Count; i++)
            bytes += message.Entries[i].SizeBytes;
        return bytes;
    }

    /// <summary>
    /// Appends the encoded payload to <paramref name="output"/>. To be sent, a payload must not exceed
    /// <see cref="FrameHeader.MaxMessageBytes"/>.
    /// </summary>
    public static void Encode(IReadOnlyList<Message> messages, PooledBuffer output)
    {
        Invariant.That(messages.Count <= MaxMessages, "the number of messages in a payload is within the limit");
        WritePrefix(messages.Count, output);
        for (int i = 0; i < messages.Count; i++)
        {
            Message message = messages[i];
            WriteFixed(message, output);
            for (int entry = 0; entry < message.Entries.Count; entry++)
                output.Write(message.Entries[entry].Bytes.Span);
        }
    }

    /// <summary>
    /// Encodes a message that has exactly one entry, but omits the entry's bytes. The caller sends them directly after this
    /// output, which avoids copying a large entry.
    /// </summary>
    public static void EncodeStart(Message message, PooledBuffer output)
    {
        Invariant.That(message.Entries.Count == 1, "a message encoded without its entry has exactly one entry");
        WritePrefix(1, output);
        WriteFixed(message, output);
    }

    /// <summary>
    /// Decodes the messages and appends them to <paramref name="into"/>. Entries are slices of <paramref name="payload"/>, which
    /// must not be modified afterwards and stays in memory as long as any of them does. Returns false and appends nothing if the
    /// payload is invalid. Every entry's checksum and frames are verified, and entries may appear only in an Append, contiguously
    /// after its Index.
    /// </summary>
    /// <param name="skipped">The kind of the last message that was skipped because its kind is unknown, or null.</param>
    public static bool TryDecode(ReadOnlyMemory<byte> payload, List<Message> into, out MessageKind? skipped)
    {
        skipped = null;
        if (payload.Length < PrefixBytes)
            return false;
        ReadOnlySpan<byte> prefix = payload.Span;
        if (BinaryPrimitives.ReadUInt16LittleEndian(prefix) != Format)
            return false;
        int count = BinaryPrimitives.ReadUInt16LittleEndian(prefix[2..]);
        int fixedBytes = BinaryPrimitives.ReadUInt16LittleEndian(prefix[4..]);
        ReadOnlyMemory<byte> rest = payload[PrefixBytes..];
        if (fixedBytes < FixedBytes || (long)count * fixedBytes > rest.Length)
            return false;
        int before = into.Count;
        bool isValid = true;
        for (int i = 0; i < count && isValid; i++)
            isValid = TryDecodeOne(ref rest, fixedBytes, into, ref skipped);
        if (isValid && rest.IsEmpty)
            return true;
        into.RemoveRange(before, into.Count - before);
        return false;
    }

    /// <inheritdoc cref="TryDecode(ReadOnlyMemory{byte}, List{Message}, out MessageKind?)"/>
    public static bool TryDecode(ReadOnlyMemory<byte> payload, List<Message> into) => TryDecode(payload, into, out _);

    private static void WritePrefix(int messages, PooledBuffer output)
    {
        Span<byte> prefix = output.GetSpan(PrefixBytes);
        BinaryPrimitives.WriteUInt16LittleEndian(prefix, Format);
        BinaryPrimitives.WriteUInt16LittleEndian(prefix[2..], (ushort)messages);
        BinaryPrimitives.WriteUInt16LittleEndian(prefix[4..], FixedBytes);
        BinaryPrimitives.WriteUInt16LittleEndian(prefix[6..], 0);
        output.Advance(PrefixBytes);
    }

    private static void WriteFixed(Message message, PooledBuffer output)
    {
        Span<byte> span = output.GetSpan(FixedBytes);
        span[0] = (byte)message.Kind;
        span[1] = (byte)((message.Reject ? RejectFlag : 0) | (message.Force ? ForceFlag : 0) | (message.Unfit ? UnfitFlag : 0));
        BinaryPrimitives.WriteUInt16LittleEndian(span[2..], message.Shard.Value);
        BinaryPrimitives.WriteInt32LittleEndian(span[4..], message.From.Value);
        BinaryPrimitives.WriteInt32LittleEndian(span[8..], message.To.Value);
        BinaryPrimitives.WriteInt32LittleEndian(span[12..], message.Entries.Count);
        BinaryPrimitives.WriteInt64LittleEndian(span[16..], message.Term.Value);
        BinaryPrimitives.WriteInt64LittleEndian(span[24..], message.Index.Value);
        BinaryPrimitives.WriteInt64LittleEndian(span[32..], message.LogTerm.Value);
        BinaryPrimitives.WriteInt64LittleEndian(span[40..], message.Commit.Value);
        BinaryPrimitives.WriteInt64LittleEndian(
            span[48..],
            message.Kind == MessageKind.HeartbeatReply ? (message.ApplyStuckMs + 1) ?? 0 : message.HintIndex.Value
        );
        BinaryPrimitives.WriteInt64LittleEndian(span[56..], message.HintTerm.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(span[64..], message.Context);
        BinaryPrimitives.WriteInt64LittleEndian(span[72..], message.WallUnixMs);
        output.Advance(FixedBytes);
    }

    private static bool TryDecodeOne(ref ReadOnlyMemory<byte> rest, int fixedBytes, List<Message> into, ref MessageKind? skipped)
    {
        if (rest.Length < fixedBytes)
            return false;
        ReadOnlySpan<byte> span = rest.Span;
        var kind = (MessageKind)span[0];
        int entryCount = BinaryPrimitives.ReadInt32LittleEndian(span[12..]);
        rest = rest[fixedBytes..];
        if (kind is < MessageKind.PreVote or > MessageKind.CheckpointOffer)
        {
            skipped = kind;
            return TrySkipEntries(ref rest, entryCount);
        }

        if (!IsValid(span, kind, entryCount))
            return false;
        var shard = new ShardId(BinaryPrimitives.ReadUInt16LittleEndian(span[2..]));
        var index = new LogIndex(BinaryPrimitives.ReadInt64LittleEndian(span[24..]));
        long hint = BinaryPrimitives.ReadInt64LittleEndian(span[48..]);
        bool reportsApply = kind == MessageKind.HeartbeatReply;
        if (!TryDecodeEntries(ref rest, shard, index, entryCount, out IReadOnlyList<LogEntry> entries))
            return false;
        into.Add(
            new Message
            {
                Kind = kind,
                Shard = shard,
                From = new NodeId(BinaryPrimitives.ReadInt32LittleEndian(span[4..])),
                To = new NodeId(BinaryPrimitives.ReadInt32LittleEndian(span[8..])),
                Term = new Term(BinaryPrimitives.ReadInt64LittleEndian(span[16..])),
                Index = index,
                LogTerm = new Term(BinaryPrimitives.ReadInt64LittleEndian(span[32..])),
                Commit = new LogIndex(BinaryPrimitives.ReadInt64LittleEndian(span[40..])),
                Reject = (span[1] & RejectFlag) != 0,
                HintIndex = reportsApply ? LogIndex.Zero : new LogIndex(hint),
                ApplyStuckMs = reportsApply && hint > 0 ? hint - 1 : null,
                HintTerm = new Term(BinaryPrimitives.ReadInt64LittleEndian(span[56..])),
                Force = (span[1] & ForceFlag) != 0,
                Unfit = (span[1] & UnfitFlag) != 0,
                Context = BinaryPrimitives.ReadUInt64LittleEndian(span[64..]),
                WallUnixMs = BinaryPrimitives.ReadInt64LittleEndian(span[72..]),
                Entries = entries,
            }
        );
        return true;
    }

    private static bool IsValid(ReadOnlySpan<byte> span, MessageKind kind, int entryCount)
    {
        if (BinaryPrimitives.ReadInt32LittleEndian(span[4..]) <= 0 || BinaryPrimitives.ReadInt32LittleEndian(span[8..]) <= 0)
            return false;
        for (int at = 16; at < 64; at += sizeof(long))
        {
            if (BinaryPrimitives.ReadInt64LittleEndian(span[at..]) < 0)
                return false;
        }

        return entryCount == 0 || (entryCount > 0 && kind == MessageKind.Append);
    }

    private static bool TrySkipEntries(ref ReadOnlyMemory<byte> rest, int count)
    {
        for (int i = 0; i < count; i++)
        {
            if (!EntryHeader.TryRead(rest.Span, out EntryHeader header) || header.Length > rest.Length - EntryHeader.Size)
                return false;
            rest = rest[(EntryHeader.Size + header.Length)..];
        }

        return count >= 0;
    }

    private static bool TryDecodeEntries(
        ref ReadOnlyMemory<byte> rest,
        ShardId shard,
        LogIndex previous,
        int count,
        out IReadOnlyList<LogEntry> entries
    )
    {
        entries = [];
        if (count == 0)
            return true;
        if ((long)count * EntryHeader.Size > rest.Length)
            return false;
        var read = new LogEntry[count];
        for (int i = 0; i < count; i++)
        {
            if (!EntryHeader.TryRead(rest.Span, out EntryHeader header) || header.Length > rest.Length - EntryHeader.Size)
                return false;
            int size = EntryHeader.Size + header.Length;
            if (header.Shard != shard || header.Index != previous + 1 + i)
                return false;
            if (!LogEntry.TryParse(rest[..size], out LogEntry? entry))
                return false;
            read[i] = entry;
            rest = rest[size..];
        }

        entries = read;
        return true;
    }
}
