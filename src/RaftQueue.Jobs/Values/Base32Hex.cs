namespace RaftQueue.Jobs;

/// <summary>The lowercase "base32hex" encoding of RFC 4648, whose text sorts in the same order as the numbers.</summary>
internal static class Base32Hex
{
    private const string Digits = "0123456789abcdefghijklmnopqrstuv";

    /// <summary>
    /// Writes <paramref name="value"/> with the most significant digit first, padded with leading zeros to fill
    /// <paramref name="destination"/>.
    /// </summary>
    public static void Write(UInt128 value, Span<byte> destination)
    {
        for (int i = destination.Length - 1; i >= 0; i--)
        {
            destination[i] = (byte)Digits[(int)(value & 31)];
            value >>= 5;
        }
    }

    /// <summary>Returns the number of digits in <paramref name="value"/> without leading zeros. Zero has one digit.</summary>
    public static int DigitCount(ulong value)
    {
        int bits = 64 - System.Numerics.BitOperations.LeadingZeroCount(value | 1);
        return (bits + 4) / 5;
    }

    /// <summary>Parses digits. Returns false for empty input, an invalid character or a value of more than 128 bits.</summary>
    public static bool TryRead(ReadOnlySpan<byte> digits, out UInt128 value)
    {
        value = 0;
        foreach (byte digit in digits)
        {
            int number = NumberOf(digit);
            if (number < 0 || value >> 123 != 0)
                return false;
            value = (value << 5) | (uint)number;
        }

        return !digits.IsEmpty;
    }

    private static int NumberOf(byte digit) =>
        digit switch
        {
            >= (byte)'0' and <= (byte)'9' => digit - '0',
            >= (byte)'a' and <= (byte)'v' => digit - 'a' + 10,
            _ => -1,
        };
}
