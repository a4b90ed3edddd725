using System.Buffers.Binary;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Transport;

namespace RaftQueue.Runtime;

/// <summary>Encodes and decodes the payloads of <see cref="NodeMessageKind"/> messages. Decoding never throws.</summary>
internal static class NodeMessageCodec
{
    /// <summary>The longest wait that a forwarded lease request may specify: one day.</summary>
    public const ulong MaxWaitMs = 86_400_000;

    /// <summary>The maximum number of integer fields in a message. Any further ones are ignored.</summary>
    private const int MaxNumbers = 2 * CheckpointRoots.MaxPositions;

    /// <summary>Sends a message that consists only of numbers. Returns false if there is no connection. Thread-safe.</summary>
    public static bool Send(NodeShared node, NodeId to, ShardId shard, NodeMessageKind kind, params ReadOnlySpan<ulong> numbers)
    {
        using var buffer = new PooledBuffer(1 + (MaxNumbers * sizeof(ulong)));
        Write(buffer, kind, numbers);
        return node.Network.Send(to, FrameKind.Forward, shard, urgent: true, buffer.WrittenSpan);
    }

    /// <summary>Writes the start of a message: its kind, followed by its integer fields.</summary>
    public static void Write(PooledBuffer into, NodeMessageKind kind, params ReadOnlySpan<ulong> numbers)
    {
        into.Write([(byte)kind]);
        for (int i = 0; i < numbers.Length; i++)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(into.GetSpan(sizeof(ulong)), numbers[i]);
            into.Advance(BytesOf(kind, i));
        }
    }

    /// <summary>Returns the integer fields of a message, which follow the first byte (the message kind).</summary>
    public static ulong[] NumbersOf(ReadOnlySpan<byte> payload)
    {
        ulong[] numbers = new ulong[MaxNumbers];
        int at = 1;
        int count = 0;
        for (; count < MaxNumbers; count++)
        {
            int bytes = BytesOf((NodeMessageKind)payload[0], count);
            if (payload.Length < at + bytes)
                break;
            numbers[count] = bytes == 1 ? payload[at] : BinaryPrimitives.ReadUInt64LittleEndian(payload[at..]);
            at += bytes;
        }

        return numbers[..count];
    }

    /// <summary>
    /// Returns the size in bytes of the integer field at position <paramref name="number"/> in a message. A rejection reason and
    /// a granted flag take one byte, and all others eight.
    /// </summary>
    private static int BytesOf(NodeMessageKind kind, int number) =>
        (kind, number) is (NodeMessageKind.Rejected, 0) or (NodeMessageKind.ReadIndexReply, 1) ? 1 : sizeof(ulong);
}
