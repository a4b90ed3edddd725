using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.InteropServices;

namespace RaftQueue.Primitives;

/// <summary>Computes CRC-32C (Castagnoli) as in RFC 3720 appendix B.4; "123456789" gives 0xE3069283.</summary>
/// <remarks>
/// The CRC instruction has a latency of three cycles and a throughput of one per cycle, so long input is split into three
/// interleaved lanes. The lanes can be combined because the CRC is linear: the state after A followed by B equals the state after
/// A, advanced over as many zero bytes as B has, XOR the state after B starting from zero (V. Gopal et al., Fast CRC Computation
/// for iSCSI Polynomial Using CRC32 Instruction, Intel 2011).
/// </remarks>
public static class Crc32C
{
    /// <summary>
    /// The length, in 8-byte words, of a lane: one of three consecutive parts of the input whose CRCs are computed in parallel.
    /// Two rounds of three lanes cover all but 16 bytes of a 4 KiB page.
    /// </summary>
    private const int LaneWords = 85;

    private static readonly uint[] LaneShiftTable = CreateLaneShiftTable();

    public static uint Compute(ReadOnlySpan<byte> data) => Append(0, data);

    /// <summary>Extends the checksum <paramref name="crc"/> with <paramref name="data"/>.</summary>
    public static uint Append(uint crc, ReadOnlySpan<byte> data)
    {
        uint state = ~crc;
        ReadOnlySpan<ulong> words = MemoryMarshal.Cast<byte, ulong>(data);
        ReadOnlySpan<byte> rest = data[(words.Length * sizeof(ulong))..];
        while (words.Length >= 3 * LaneWords)
        {
            state = ThreeLanes(
                state,
                words[..LaneWords],
                words.Slice(LaneWords, LaneWords),
                words.Slice(2 * LaneWords, LaneWords)
            );
            words = words[(3 * LaneWords)..];
        }

        foreach (ulong word in words)
            state = BitOperations.Crc32C(state, LittleEndian(word));
        foreach (byte value in rest)
            state = BitOperations.Crc32C(state, value);
        return ~state;
    }

    private static uint ThreeLanes(uint state, ReadOnlySpan<ulong> first, ReadOnlySpan<ulong> second, ReadOnlySpan<ulong> third)
    {
        uint a = state;
        uint b = 0;
        uint c = 0;
        for (int i = 0; i < first.Length && i < second.Length && i < third.Length; i++)
        {
            a = BitOperations.Crc32C(a, LittleEndian(first[i]));
            b = BitOperations.Crc32C(b, LittleEndian(second[i]));
            c = BitOperations.Crc32C(c, LittleEndian(third[i]));
        }

        return ShiftByLane(ShiftByLane(a) ^ b) ^ c;
    }

    private static ulong LittleEndian(ulong word) =>
        BitConverter.IsLittleEndian ? word : BinaryPrimitives.ReverseEndianness(word);

    /// <summary>
    /// Advances the CRC state as if <c>LaneWords</c> zero words followed. This is used to combine the CRCs of consecutive parts
    /// of the input that were computed in parallel.
    /// </summary>
    private static uint ShiftByLane(uint state)
    {
        uint[] table = LaneShiftTable;
        return table[state & 0xFF]
            ^ table[256 + ((state >> 8) & 0xFF)]
            ^ table[512 + ((state >> 16) & 0xFF)]
            ^ table[768 + (state >> 24)];
    }

    /// <summary>
    /// Builds the lookup table for advancing a CRC state over <c>LaneWords</c> zero words. It has one entry for each value of
    /// each of the state's four bytes; XORing the four entries gives the result.
    /// </summary>
    private static uint[] CreateLaneShiftTable()
    {
        uint[] table = new uint[4 * 256];
        for (int bit = 0; bit < 32; bit++)
        {
            uint moved = 1u << bit;
            for (int i = 0; i < LaneWords; i++)
                moved = BitOperations.Crc32C(moved, 0ul);
            int from = bit / 8 * 256;
            int value = 1 << (bit % 8);
            for (int lower = 0; lower < value; lower++)
                table[from + value + lower] = table[from + lower] ^ moved;
        }

        return table;
    }
}
