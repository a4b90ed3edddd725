using System.Buffers.Binary;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Transport;

namespace RaftQueue.Runtime;

/// <summary>Encodes and decodes the payloads of <see cref="NodeMessageKind"/> messages. Decoding never throws.</summary>
/// <remarks>
/// All kinds share one little-endian layout: kind u8, count of numbers u8, size of the data i32, the numbers as u64, and the
/// data. A later release can append numbers, and bytes after the data, both of which earlier releases ignore.
/// </remarks>
internal static class NodeMessageCodec
{
    /// <summary>The longest wait that a forwarded lease request may specify: one day.</summary>
    public const ulong MaxWaitMs = 86_400_000;

    private const int DataSizeOffset = 2;
    private const int HeaderBytes = DataSizeOffset + sizeof(int);

    /// <summary>Sends a message that consists only of numbers. Returns false if there is no connection. Thread-safe.</summary>
    public static bool Send(NodeShared node, NodeId to, ShardId shard, NodeMessageKind kind, params ReadOnlySpan<ulong> numbers)
    {
        using var buffer = new PooledBuffer(HeaderBytes + (numbers.Length * sizeof(ulong)));
        Write(buffer, kind, numbers);
        return node.Network.Send(to, FrameKind.Forward, shard, urgent: true, buffer.WrittenSpan);
    }

    /// <summary>
    /// Writes a message without data into an empty buffer. A caller that appends data must then call <see cref="EndData"/>.
    /// </summary>
    public static void Write(PooledBuffer into, NodeMessageKind kind, params ReadOnlySpan<ulong> numbers)
    {
        Invariant.That(into.Length == 0, "a message starts at the beginning of its buffer");
        into.Write([(byte)kind, checked((byte)numbers.Length), 0, 0, 0, 0]);
        foreach (ulong number in numbers)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(into.GetSpan(sizeof(ulong)), number);
            into.Advance(sizeof(ulong));
        }
    }

    /// <summary>
    /// Records the size of the data, which consists of everything that was appended after <see cref="Write"/> and of
    /// <paramref name="restBytes"/> bytes that the caller sends directly after the buffer.
    /// </summary>
    public static void EndData(PooledBuffer message, int restBytes = 0)
    {
        int dataBytes = message.Length - DataOffset(message.WrittenSpan) + restBytes;
        BinaryPrimitives.WriteInt32LittleEndian(message.Patch(DataSizeOffset, sizeof(int)), dataBytes);
    }

    /// <summary>Splits a message of any kind into its parts. Returns false if it is shorter than its header states.</summary>
    public static bool TryRead(
        ReadOnlyMemory<byte> payload,
        out NodeMessageKind kind,
        out ulong[] numbers,
        out ReadOnlyMemory<byte> data
    )
    {
        (kind, numbers, data) = (default, [], default);
        ReadOnlySpan<byte> bytes = payload.Span;
        if (bytes.Length < HeaderBytes)
            return false;
        int dataBytes = BinaryPrimitives.ReadInt32LittleEndian(bytes[DataSizeOffset..]);
        if (dataBytes < 0 || dataBytes > bytes.Length - DataOffset(bytes))
            return false;
        kind = (NodeMessageKind)bytes[0];
        if (bytes[1] > 0)
            numbers = new ulong[bytes[1]];
        for (int i = 0; i < numbers.Length; i++)
            numbers[i] = BinaryPrimitives.ReadUInt64LittleEndian(bytes[(HeaderBytes + (i * sizeof(ulong)))..]);
        data = payload.Slice(DataOffset(bytes), dataBytes);
        return true;
    }

    private static int DataOffset(ReadOnlySpan<byte> message) => HeaderBytes + (message[1] * sizeof(ulong));
}
