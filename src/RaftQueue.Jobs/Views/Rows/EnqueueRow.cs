using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Views;

/// <summary>
/// The result for one job of an accepted batch enqueue: <c>[ sequence, slot, state, created, duplicate, replaced|nil ]</c>.
/// Sequence and slot form the job's id. For a duplicate, the id and state are those of the existing job that holds the unique
/// key. <see cref="Replaced"/> is whether that job was updated with the new values, or null unless the enqueue set
/// <c>onConflict</c> to <c>replace</c>.
/// </summary>
public readonly record struct EnqueueRow(ulong Sequence, long Slot, JobState State, bool Created, bool Duplicate, bool? Replaced)
{
    internal const int RequiredFields = 6;

    public static bool TryRead(scoped ref MessagePackReader reader, out EnqueueRow row)
    {
        row = default;
        if (!reader.TryReadRecordHeader(RequiredFields, out int rest))
            return false;
        if (!reader.TryReadUInt64(out ulong sequence) || !reader.TryReadInt64(out long slot))
            return false;
        if (!reader.TryReadEnum(out JobState state) || !reader.TryReadBool(out bool created))
            return false;
        if (!reader.TryReadBool(out bool duplicate) || !reader.TryReadBoolOrNil(out bool? replaced))
            return false;
        row = new EnqueueRow(sequence, slot, state, created, duplicate, replaced);
        return reader.TryEndRecord(rest);
    }
}
