using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Commands;

/// <summary>
/// Performs one step of background work, which consists of bulk operations and overdue timers: <c>[ percent?, commitMs? ]</c>.
/// The leader chooses the size of the step, and the log records it, so all nodes do the same amount of work. If commits are slow,
/// the leader also reports how long they take, so that permits are kept until a lease request can claim them.
/// </summary>
public static class TickCommand
{
    /// <summary>
    /// The size of a standard step: <see cref="ReplicatedSettings.OperationJobsPerEntry"/> jobs and
    /// <see cref="JobLimits.TimersPerEntry"/> timers. It applies if the command has no size.
    /// </summary>
    public const int StandardPercent = 100;

    public const int MinPercent = 1;
    public const int MaxPercent = 400;
    public const int MaxCommitMs = 600_000;

    public static void Write(in MessagePackWriter writer, int percent, int commitMs = 0)
    {
        RecordWriter record = writer.WriteRecordHeader(0);
        if (record.BeginOptional(percent != StandardPercent))
            writer.WriteInt64(percent);
        if (record.BeginOptional(commitMs != 0))
            writer.WriteInt64(commitMs);
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out int percent, out int commitMs)
    {
        (percent, commitMs) = (StandardPercent, 0);
        var reader = new MessagePackReader(body);
        return reader.TryReadRecordHeader(0, out int rest)
            && (reader.TryReadAbsent(ref rest) || reader.TryReadInt32(out percent))
            && percent is >= MinPercent and <= MaxPercent
            && (reader.TryReadAbsent(ref rest) || reader.TryReadInt32(out commitMs))
            && commitMs is >= 0 and <= MaxCommitMs
            && reader.TryEndRecord(rest);
    }
}
