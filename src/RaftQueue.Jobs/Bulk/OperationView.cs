using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>
/// The progress of a purge, redrive or bulk change, with job counts so far: <c>[ done, matched, changed, skipped ]</c>.
/// </summary>
public readonly record struct OperationView(bool Done, long Matched, long Changed, long Skipped)
{
    internal const int RequiredFields = 4;

    public static bool TryRead(scoped ref MessagePackReader reader, out OperationView view)
    {
        view = default;
        if (!reader.TryReadRecordHeader(RequiredFields, out int rest))
            return false;
        if (!reader.TryReadBool(out bool done) || !reader.TryReadInt64(out long matched))
            return false;
        if (!reader.TryReadInt64(out long changed) || !reader.TryReadInt64(out long skipped))
            return false;
        view = new OperationView(done, matched, changed, skipped);
        return reader.TryEndRecord(rest);
    }
}
