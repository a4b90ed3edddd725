using DotNext.Buffers;

namespace RaftQueue.Jobs.State;

/// <summary>
/// Unsigned LEB128 for the data of every attempt, where DotNext's generic implementation took 3% of a node's time.
/// </summary>
internal static class VarInt
{
    private const ulong ContinuationBit = 0x80;

    public static void WriteVarInt(this ref SpanWriter<byte> writer, ulong value)
    {
        for (; value >= ContinuationBit; value >>= 7)
            writer.Add() = (byte)(value | ContinuationBit);
        writer.Add() = (byte)value;
    }

    public static ulong ReadVarInt(this ref SpanReader<byte> reader)
    {
        ulong value = 0;
        for (int shift = 0; ; shift += 7)
        {
            byte next = reader.Read();
            value |= (next & (ContinuationBit - 1)) << shift;
            if (next < ContinuationBit)
                return value;
        }
    }
}
