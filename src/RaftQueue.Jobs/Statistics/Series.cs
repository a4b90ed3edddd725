using DotNext.Buffers;
using DotNext.Buffers.Binary;
using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Statistics;

/// <summary>
/// The history of one queue or job type. Each record holds the minutes since the previous record and an encoded
/// <see cref="Tally"/>. Written bytes never change, so a snapshot needs no copy.
/// </summary>
internal sealed class Series(long droppedUntilMs)
{
    private byte[] _bytes = [];
    private int _length;

    /// <inheritdoc cref="SeriesSnapshot.DroppedUntilMs"/>
    public long DroppedUntilMs { get; private set; } = droppedUntilMs;

    /// <summary>The time of the newest record.</summary>
    public long LastMs { get; private set; }

    /// <summary>How often the series was updated. The least used types are dropped first.</summary>
    public long Uses { get; set; }

    public JobId LastFailed { get; set; }

    /// <summary>The counts that have not been appended yet, if any.</summary>
    public Tally? Open { get; set; }

    public int CapacityBytes => _bytes.Length;

    public ReadOnlyMemory<byte> Records => _bytes.AsMemory(0, _length);

    public static Series Read(BinaryReader reader)
    {
        var series = new Series(reader.ReadInt64()) { LastMs = reader.ReadInt64(), Uses = reader.ReadInt64() };
        series.LastFailed = new JobId(reader.ReadUInt64(), new(reader.ReadUInt16()), reader.ReadInt64());
        series._bytes = reader.ReadBlob();
        series._length = series._bytes.Length;
        return series;
    }

    public void Write(BinaryWriter writer)
    {
        writer.Write(DroppedUntilMs);
        writer.Write(LastMs);
        writer.Write(Uses);
        writer.Write(LastFailed.Sequence);
        writer.Write(LastFailed.Shard.Value);
        writer.Write(LastFailed.Slot);
        writer.WriteBlob(Records.Span);
    }

    /// <param name="minuteMs">The start of the minute that the encoded tally describes.</param>
    /// <param name="scratch">An empty tally, which is left empty.</param>
    public void Append(long minuteMs, ReadOnlySpan<byte> encoded, Tally scratch)
    {
        minuteMs = Math.Max(minuteMs, LastMs);
        int needed = Leb128<ulong>.MaxSizeInBytes + encoded.Length;
        if (needed > _bytes.Length - _length)
            Compact(minuteMs, Period.Day(minuteMs).FromMs, (2 * needed) + (_length / 8), scratch);
        var writer = new SpanWriter<byte>(_bytes.AsSpan(_length));
        writer.WriteLeb128((ulong)((minuteMs - LastMs) / Period.MinuteMs));
        writer.Write(encoded);
        _length += writer.WrittenCount;
        LastMs = minuteMs;
    }

    /// <summary>Compacts the records, and drops the oldest ones if the series still exceeds the size.</summary>
    public void Shrink(long maxBytes, long nowMs, Tally scratch)
    {
        Compact(nowMs, Period.Day(nowMs).FromMs, 0, scratch);
        if (_length <= maxBytes)
            return;
        var records = new Reader(Records.Span);
        while (records.RemainingBytes + Leb128<ulong>.MaxSizeInBytes > maxBytes && records.MoveNext())
            DroppedUntilMs = Math.Max(DroppedUntilMs, records.TimeMs + StepAt(records.TimeMs, nowMs) - 1);
        Compact(nowMs, records.TimeMs + 1, 0, scratch);
    }

    private static long StepAt(long timeMs, long nowMs) =>
        timeMs < Period.Hour(nowMs).FromMs ? Period.QuarterMs : Period.MinuteMs;

    /// <summary>Merges the records into one per minute of the last hour, and one per quarter of an hour before that.</summary>
    private void Compact(long nowMs, long fromMs, int spareBytes, Tally scratch)
    {
        long StepOf(long timeMs) => timeMs - (timeMs % StepAt(timeMs, nowMs));
        using var output = new PooledBuffer(_length + Leb128<ulong>.MaxSizeInBytes + Tally.MaxEncodedBytes);
        var records = new Reader(Records.Span);
        LastMs = 0;
        bool hasRecord = records.MoveNext();
        while (hasRecord && records.TimeMs < fromMs)
            hasRecord = records.MoveNext();
        while (hasRecord)
        {
            long stepMs = StepOf(records.TimeMs);
            for (; hasRecord && StepOf(records.TimeMs) == stepMs; hasRecord = records.MoveNext())
                scratch.AddEncoded(records.Encoded);
            output.WriteLeb128((ulong)((stepMs - LastMs) / Period.MinuteMs));
            output.Advance(scratch.Encode(output.GetSpan(Tally.MaxEncodedBytes)));
            scratch.Clear();
            LastMs = stepMs;
        }

        (_bytes, _length) = (new byte[output.Length + spareBytes], output.Length);
        output.WrittenSpan.CopyTo(_bytes);
    }

    public ref struct Reader(ReadOnlySpan<byte> records)
    {
        private SpanReader<byte> _records = new(records);

        public long TimeMs { get; private set; }

        public ReadOnlySpan<byte> Encoded { get; private set; }

        public readonly int RemainingBytes => _records.RemainingCount;

        public bool MoveNext()
        {
            if (RemainingBytes == 0)
                return false;
            TimeMs += (long)_records.ReadLeb128<ulong>() * Period.MinuteMs;
            // The encoding of a positive integer has no zero byte, so the first one ends the tally.
            Encoded = _records.Read(_records.RemainingSpan.IndexOf((byte)0) + 1);
            return true;
        }
    }
}
