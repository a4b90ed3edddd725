using System.Buffers.Binary;

namespace RaftQueue.Runtime;

/// <summary>
/// A file of the time zone database, in the format TZif (RFC 9636). .NET's reader is not used, because it misreads a
/// <see cref="YearlyRule"/> whose time of day is negative or at least 24:00, and never notices that a file has changed.
/// </summary>
internal sealed class ZoneFile(long[] changesMs, long[] offsetsMs, ZoneRules afterLastChange) : ZoneRules
{
    private const int HeaderBytes = 44;
    private const int TypeBytes = 6;

    public override (long OffsetMs, long UntilMs) OffsetAt(long timeMs)
    {
        int found = Array.BinarySearch(changesMs, timeMs);
        int next = found < 0 ? ~found : found + 1;
        return next < changesMs.Length ? (offsetsMs[next], changesMs[next]) : afterLastChange.OffsetAt(timeMs);
    }

    /// <summary>Returns null unless the bytes are a complete file of version 2 or later.</summary>
    public static ZoneFile? Read(ReadOnlySpan<byte> file)
    {
        // The first block repeats the second with 32-bit times.
        if (!TrySkipBlock(file, sizeof(int), out ReadOnlySpan<byte> block))
            return null;
        if (!TrySkipBlock(block, sizeof(long), out ReadOnlySpan<byte> footer) || footer is not [0x0A, .. var rule, 0x0A])
            return null;
        (int changes, int types) = ((int)CountOf(block, 3), (int)CountOf(block, 4));
        ReadOnlySpan<byte> times = block[HeaderBytes..];
        ReadOnlySpan<byte> typeOfChange = times.Slice(changes * sizeof(long), changes);
        ReadOnlySpan<byte> typeTable = times[(changes * (sizeof(long) + 1))..];
        long[] changesMs = new long[changes];
        long[] offsetsMs = new long[changes + 1]; // before each change, and after the last
        for (int i = 0; i <= changes; i++)
        {
            int type = i == 0 ? 0 : typeOfChange[i - 1];
            if (type >= types)
                return null;
            offsetsMs[i] = 1000L * BinaryPrimitives.ReadInt32BigEndian(typeTable[(type * TypeBytes)..]);
            if (i == changes)
                break;
            Int128 seconds = BinaryPrimitives.ReadInt64BigEndian(times[(i * sizeof(long))..]);
            changesMs[i] = long.CreateSaturating(seconds * 1000); // Some files begin with a change at the Big Bang.
        }

        ZoneRules? afterLastChange = rule.IsEmpty ? new FixedOffset(offsetsMs[^1]) : YearlyRule.Parse(rule);
        return afterLastChange is null ? null : new ZoneFile(changesMs, offsetsMs, afterLastChange);
    }

    private static bool TrySkipBlock(ReadOnlySpan<byte> block, int timeBytes, out ReadOnlySpan<byte> rest)
    {
        rest = default;
        if (block.Length < HeaderBytes || !block.StartsWith("TZif"u8))
            return false;
        // The size of an item of each count: two kinds of indicators, leap seconds, changes, types and abbreviations.
        ReadOnlySpan<int> itemBytes = [1, 1, timeBytes + sizeof(int), timeBytes + 1, TypeBytes, 1];
        long length = HeaderBytes;
        for (int i = 0; i < itemBytes.Length; i++)
            length += itemBytes[i] * CountOf(block, i);
        if (length > block.Length)
            return false;
        rest = block[(int)length..];
        return true;
    }

    private static long CountOf(ReadOnlySpan<byte> header, int index) =>
        BinaryPrimitives.ReadUInt32BigEndian(header[(20 + (index * sizeof(uint)))..]);
}
