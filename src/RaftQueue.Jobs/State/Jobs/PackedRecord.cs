using System.Numerics;
using System.Runtime.InteropServices;
using RaftQueue.Jobs.Structures;

namespace RaftQueue.Jobs.State;

/// <summary>
/// The short form of a <see cref="JobRecord"/>, in which scheduled jobs are stored. It consists of a 64-bit mask with one bit for
/// each 16-bit word of the record, the words that are not zero, and zero padding. A stored record is packed if it is shorter than
/// <see cref="JobRecord.RecordSize"/>. The mask has spare bits for a record of up to 128 bytes.
/// </summary>
/// <remarks>
/// A large state consists mostly of scheduled jobs, more than half of whose record is zero. Packing saves about 45 bytes each,
/// and a later field costs nothing while it is zero. Rescheduling takes about 15% more CPU time, and reads 13% fewer pages. A
/// second record for leased jobs would cost every job another page, and a prefix would save little for a rescheduled job.
/// </remarks>
internal static class PackedRecord
{
    /// <summary>The length that a new job starts with. It is enough for most jobs, so their records need not move.</summary>
    public const int MinLength = 48;

    private const int MaskBytes = sizeof(ulong);
    private const int LengthStep = 8; // the difference between adjacent cell sizes

    public static bool IsPacked(int storedLength) => storedLength < JobRecord.RecordSize;

    /// <summary>
    /// Returns the length of the smallest stored form of a job. Only a scheduled job is packed, because in the other states a job
    /// can be in a linked list, whose neighbors change its links in place.
    /// </summary>
    public static int LengthOf(in JobRecord job)
    {
        if (job.State != JobState.Scheduled)
            return JobRecord.RecordSize;
        ReadOnlySpan<ushort> words = WordsOf(job);
        int length = MaskBytes + ((words.Length - words.Count((ushort)0)) * sizeof(ushort));
        return Math.Clamp((length + LengthStep - 1) / LengthStep * LengthStep, MinLength, JobRecord.RecordSize);
    }

    /// <summary>Overwrites all of <paramref name="stored"/>, which must have at least <see cref="LengthOf"/> bytes.</summary>
    public static void Write(Span<byte> stored, in JobRecord job)
    {
        ReadOnlySpan<ushort> words = WordsOf(job);
        Span<ushort> packed = MemoryMarshal.Cast<byte, ushort>(stored[MaskBytes..]);
        ulong mask = 0;
        int count = 0;
        for (int i = 0; i < words.Length; i++)
        {
            if (words[i] == 0)
                continue;
            mask |= 1UL << i;
            packed[count++] = words[i];
        }

        packed[count..].Clear();
        stored.SetUInt64(0, mask);
    }

    public static JobRecord Read(ReadOnlySpan<byte> stored)
    {
        JobRecord job = default;
        Span<ushort> words = MemoryMarshal.Cast<JobRecord, ushort>(new Span<JobRecord>(ref job));
        ReadOnlySpan<ushort> packed = MemoryMarshal.Cast<byte, ushort>(stored[MaskBytes..]);
        int count = 0;
        for (ulong mask = stored.GetUInt64(0); mask != 0; mask &= mask - 1)
            words[BitOperations.TrailingZeroCount(mask)] = packed[count++];
        return job;
    }

    private static ReadOnlySpan<ushort> WordsOf(in JobRecord job) =>
        MemoryMarshal.Cast<JobRecord, ushort>(new ReadOnlySpan<JobRecord>(in job));
}
