using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>A job's log, as it is stored and read: <c>[ dropped, [ line, … ] ; calls ]</c>.</summary>
public ref struct JobLogView
{
    internal const int RequiredFields = 2;

    /// <summary>The number of lines that the log no longer holds.</summary>
    public long Dropped;

    /// <summary>The lines, oldest first. See <see cref="LogLines"/>.</summary>
    public ReadOnlySpan<byte> Lines;

    /// <summary>An 8-byte hash of the lines of each recent extend, oldest first, which identifies a repeated call.</summary>
    public ReadOnlySpan<byte> Calls;

    /// <summary>Reads and validates a log. An empty span is an empty log.</summary>
    public static bool TryRead(ReadOnlySpan<byte> encoded, out JobLogView log)
    {
        log = default;
        var reader = new MessagePackReader(encoded);
        return encoded.IsEmpty
            || (
                reader.TryReadRecordHeader(RequiredFields, out int rest)
                && reader.TryReadInt64(out log.Dropped)
                && log.Dropped is >= 0 and <= long.MaxValue / 2
                && reader.TryReadRaw(out log.Lines)
                && LogLines.IsValid(log.Lines)
                && (reader.TryReadAbsent(ref rest) || reader.TryReadBinary(out log.Calls))
                && log.Calls.Length % sizeof(ulong) == 0
                && reader.TryEndRecord(rest)
            );
    }
}
