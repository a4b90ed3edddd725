using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>A named limit that holds ready jobs of a queue back: <c>[ limit, jobs ]</c>.</summary>
public ref struct HeldByRow
{
    internal const int RequiredFields = 2;

    /// <summary>The limit's name in UTF-8.</summary>
    public ReadOnlySpan<byte> Limit;

    /// <summary>The number of the queue's ready jobs that this rate or concurrency limit applies to.</summary>
    public long Jobs;

    public static bool TryRead(scoped ref MessagePackReader reader, out HeldByRow row)
    {
        row = default;
        return reader.TryReadRecordHeader(RequiredFields, out int rest)
            && reader.TryReadString(out row.Limit)
            && reader.TryReadInt64(out row.Jobs)
            && reader.TryEndRecord(rest);
    }
}
