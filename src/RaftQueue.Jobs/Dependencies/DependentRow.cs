using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>A job of the same shard that depends on the job in a <see cref="JobView"/>: <c>[ sequence, slot ]</c>.</summary>
public readonly record struct DependentRow(ulong Sequence, long Slot)
{
    internal const int RequiredFields = 2;

    public static bool TryRead(scoped ref MessagePackReader reader, out DependentRow row)
    {
        row = default;
        if (!reader.TryReadRecordHeader(RequiredFields, out int rest))
            return false;
        if (!reader.TryReadUInt64(out ulong sequence) || !reader.TryReadInt64(out long slot))
            return false;
        row = new DependentRow(sequence, slot);
        return reader.TryEndRecord(rest);
    }
}
