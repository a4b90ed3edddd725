using System.Numerics;
using DotNext.Buffers;
using DotNext.Buffers.Binary;

namespace RaftQueue.Jobs.Statistics;

/// <summary>
/// The counts of one period, with histograms of wait and run times. As in HdrHistogram, each power of two is divided into equal
/// bins, so that histograms can be added and a percentile is within 6.25% of the exact value.
/// </summary>
public sealed class Tally
{
    internal const int MaxEncodedBytes = 1 + (Length * 12); // 2 bytes for a distance, and 10 for a value

    private const int SubBits = 3;
    private const int Bins = (33 - SubBits) << SubBits; // covers 2^32 ms, or 49 days
    private const int FirstWaitBin = (int)Measure.InitialBacklog + 1;
    private const int FirstRunBin = FirstWaitBin + Bins;
    private const int Length = FirstRunBin + Bins;

    private readonly long[] _values = new long[Length];

    public long this[Measure measure] => _values[(int)measure];

    public bool IsEmpty => !_values.AsSpan().ContainsAnyExcept(0);

    /// <summary>Returns a percentile of the time from due to leased, or null if no job was leased.</summary>
    public long? WaitMs(int percentile) => Percentile(_values.AsSpan(FirstWaitBin, Bins), percentile);

    /// <summary>Returns a percentile of the attempts' durations, or null if no attempt ended.</summary>
    public long? RunMs(int percentile) => Percentile(_values.AsSpan(FirstRunBin, Bins), percentile);

    public void Clear() => Array.Clear(_values);

    public void Subtract(Tally part)
    {
        for (int i = 0; i < Length; i++)
            _values[i] -= part._values[i];
    }

    internal void Add(Measure measure, long amount = 1) => _values[(int)measure] += amount;

    internal void AddWait(long milliseconds) => _values[FirstWaitBin + BinOf(milliseconds)]++;

    internal void AddRun(long milliseconds) => _values[FirstRunBin + BinOf(milliseconds)]++;

    internal void ChangeBacklog(long before, long after)
    {
        if (this[Measure.MaxBacklog] == 0)
            _values[(int)Measure.InitialBacklog] = before;
        _values[(int)Measure.MaxBacklog] = Math.Max(this[Measure.MaxBacklog], Math.Max(before, after));
    }

    /// <summary>Writes each nonzero value after its distance from the previous one, and ends with a distance of 0.</summary>
    internal int Encode(Span<byte> into)
    {
        var writer = new SpanWriter<byte>(into);
        for (int next = 0; _values.AsSpan(next).IndexOfAnyExcept(0) + 1 is > 0 and int distance; next += distance)
        {
            writer.WriteLeb128((ulong)distance);
            writer.WriteLeb128((ulong)_values[next + distance - 1]);
        }

        writer.Add(0);
        return writer.WrittenCount;
    }

    /// <summary>Adds an encoded tally, which must not be older than those that were added before.</summary>
    internal void AddEncoded(ReadOnlySpan<byte> encoded)
    {
        bool hasBacklog = this[Measure.MaxBacklog] > 0;
        var reader = new SpanReader<byte>(encoded);
        for (int index = -1; reader.Current != 0; )
        {
            index += (int)reader.ReadLeb128<ulong>();
            long value = (long)reader.ReadLeb128<ulong>();
            if (index == (int)Measure.MaxBacklog)
                _values[index] = Math.Max(_values[index], value);
            else if (index != (int)Measure.InitialBacklog || !hasBacklog)
                _values[index] += value;
        }
    }

    private static int BinOf(long milliseconds)
    {
        uint value = (uint)Math.Clamp(milliseconds, 0, uint.MaxValue);
        int shift = Math.Max(0, BitOperations.Log2(value) - SubBits);
        return (shift << SubBits) + (int)(value >> shift);
    }

    private static long? Percentile(ReadOnlySpan<long> bins, int percentile)
    {
        long count = 0;
        foreach (long inBin in bins)
            count += inBin;
        if (count == 0)
            return null;
        int bin = 0;
        for (long rank = ((count * percentile) + 99) / 100; rank > bins[bin]; bin++)
            rank -= bins[bin];
        int shift = Math.Max(0, (bin >> SubBits) - 1);
        return ((long)(bin - (shift << SubBits)) << shift) + ((1L << shift) / 2);
    }
}
