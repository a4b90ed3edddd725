using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>
/// One line of a job's log: <c>[ atMs|nil, level|nil, message ; attempt ]</c>. The store sets the attempt, and the time if a
/// command has none.
/// </summary>
public ref struct LogLine
{
    /// <summary>What a line counts toward <see cref="JobLimits.MaxLogBytes"/> in addition to its level and message.</summary>
    public const int OverheadBytes = 16;

    private const int RequiredFields = 3;

    public long? AtMs;

    /// <summary>The level, or empty for the default level.</summary>
    public ReadOnlySpan<byte> Level;
    public ReadOnlySpan<byte> Message;
    public long Attempt;

    public readonly int Size => OverheadBytes + Level.Length + Message.Length;

    public readonly void Write(in MessagePackWriter writer)
    {
        RecordWriter record = writer.WriteRecordHeader(RequiredFields);
        writer.WriteInt64OrNil(AtMs);
        writer.WriteStringOrNil(Level);
        writer.WriteString(Message);
        if (record.BeginOptional(Attempt != 0))
            writer.WriteInt64(Attempt);
    }

    public static bool TryRead(scoped ref MessagePackReader reader, out LogLine line)
    {
        line = default;
        return reader.TryReadRecordHeader(RequiredFields, out int rest)
            && reader.TryReadTimeOrNil(out line.AtMs)
            && line.AtMs is null or >= 0
            && reader.TryReadStringOrNil(JobLimits.MaxLogLevelBytes, out line.Level)
            && reader.TryReadString(out line.Message)
            && line.Message.Length <= JobLimits.MaxLogMessageBytes
            && (reader.TryReadAbsent(ref rest) || reader.TryReadInt64(out line.Attempt))
            && line.Attempt is >= 0 and <= uint.MaxValue
            && reader.TryEndRecord(rest);
    }
}
