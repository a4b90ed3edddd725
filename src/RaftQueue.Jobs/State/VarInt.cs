namespace RaftQueue.Jobs.State;

/// <summary>
/// Encodes unsigned integers as LEB128: seven bits per byte, least significant first, with the high bit set in all bytes but the
/// last.
/// </summary>
internal static class VarInt
{
    /// <summary>The maximum length of an encoded number.</summary>
    public const int MaxBytes = 10;

    private const ulong More = 0x80;

    /// <summary>Writes the number at offset <paramref name="at"/> and advances the offset.</summary>
    public static void Write(Span<byte> bytes, ref int at, ulong value)
    {
        for (; value >= More; value >>= 7) bytes[at++] = (byte)(value | More);
        bytes[at++] = (byte)value;
    }

    /// <summary>Reads the number at offset <paramref name="at"/> and advances the offset.</summary>
    public static ulong Read(ReadOnlySpan<byte> bytes, ref int at)
    {
        ulong value = 0;
        for (int shift = 0; ; shift += 7)
        {
            byte next = bytes[at++];
            value |= (next & (More - 1)) << shift;
            if (next < More) return value;
        }
    }
}
