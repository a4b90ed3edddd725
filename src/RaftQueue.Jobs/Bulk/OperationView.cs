using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>
/// The progress of a purge, redrive or bulk change, with job counts so far: <c>[ done, matched, changed, skipped, skippedBy? ]
/// </c>. The last field is an array of counts, indexed by <see cref="SkipReason"/>.
/// </summary>
public readonly record struct OperationView(bool Done, long Matched, long Changed, long Skipped)
{
    private const int RequiredFields = 4;

    /// <summary>The skipped jobs, with one entry for each reason that occurred. Null if no reason was recorded.</summary>
    public IReadOnlyList<(SkipReason Reason, long Jobs)>? SkippedBy { get; init; }

    public static bool TryRead(scoped ref MessagePackReader reader, out OperationView view)
    {
        view = default;
        if (!reader.TryReadRecordHeader(RequiredFields, out int rest))
            return false;
        if (!reader.TryReadBool(out bool done) || !reader.TryReadInt64(out long matched))
            return false;
        if (!reader.TryReadInt64(out long changed) || !reader.TryReadInt64(out long skipped))
            return false;
        List<(SkipReason, long)>? skippedBy = null;
        if (!reader.TryReadAbsent(ref rest) && !TryReadReasons(ref reader, skippedBy = []))
            return false;
        view = new OperationView(done, matched, changed, skipped) { SkippedBy = skippedBy };
        return reader.TryEndRecord(rest);
    }

    internal static void Write(in MessagePackWriter writer, bool isDone, in OperationRecord operation, SkipCounts counts)
    {
        RecordWriter record = writer.WriteRecordHeader(RequiredFields);
        writer.WriteBool(isDone);
        writer.WriteInt64(operation.Matched);
        writer.WriteInt64(operation.Changed);
        writer.WriteInt64(operation.Skipped);
        if (!record.BeginOptional(operation.SkipCountsSlot != 0))
            return;
        writer.WriteArrayHeader(SkipCounts.Length);
        foreach (long jobs in counts)
            writer.WriteInt64(jobs);
    }

    private static bool TryReadReasons(scoped ref MessagePackReader reader, List<(SkipReason, long)> into)
    {
        if (!reader.TryReadArrayHeader(out int length))
            return false;
        for (int reason = 0; reason < length; reason++)
        {
            if (!reader.TryReadInt64(out long jobs))
                return false;
            if (jobs != 0)
                into.Add(((SkipReason)reason, jobs));
        }

        return true;
    }
}
