namespace RaftQueue.Jobs.State;

/// <summary>
/// Encodes unsigned integers as LEB128: seven bits per byte, least significant first, with the high bit set in all bytes but the
/// last.
/// </summary>
internal static class VarInt
{
    /// <summary>The maximum length of an encoded number.</summary>
    public const int MaxBytes = 10;

    private const ulong ContinuationBit = 0x80;

    /// <summary>Writes the number at offset <paramref name="offset"/> and advances the offset.</summary>
    public static void Write(Span<byte> bytes, ref int offset, ulong value)
    {
        for (; value >= ContinuationBit; value >>= 7)
            bytes[offset++] = (byte)(value | ContinuationBit);
        bytes[offset++] = (byte)value;
    }

    /// <summary>Reads the number at offset <paramref name="offset"/> and advances the offset.</summary>
    public static ulong Read(ReadOnlySpan<byte> bytes, ref int offset)
    {
        ulong value = 0;
        for (int shift = 0; ; shift += 7)
        {
            byte next = bytes[offset++];
            value |= (next & (ContinuationBit - 1)) << shift;
            if (next < ContinuationBit)
                return value;
        }
    }
}
