using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Views;

/// <summary>
/// The result for one job of an accepted batch: <c>[ sequence, slot, state, created, duplicate, replaced|nil ]</c>. For a
/// duplicate, the id and state are those of the job that holds the key. <see cref="Replaced"/> is null unless the enqueue
/// requested replacement.
/// </summary>
public readonly record struct EnqueueRow(ulong Sequence, long Slot, JobState State, bool Created, bool Duplicate, bool? Replaced)
{
    internal const int FieldCount = 6;

    public static bool TryRead(scoped ref MessagePackReader reader, out EnqueueRow row)
    {
        row = default;
        if (!reader.TryReadArray(FieldCount))
            return false;
        if (!reader.TryReadUInt64(out ulong sequence) || !reader.TryReadInt64(out long slot))
            return false;
        if (!reader.TryReadEnum(out JobState state) || !reader.TryReadBool(out bool created))
            return false;
        if (!reader.TryReadBool(out bool duplicate) || !reader.TryReadBoolOrNil(out bool? replaced))
            return false;
        row = new EnqueueRow(sequence, slot, state, created, duplicate, replaced);
        return true;
    }
}
