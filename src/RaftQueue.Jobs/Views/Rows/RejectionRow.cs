using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Views;

/// <summary>
/// Why one job caused its batch to be rejected: <c>[ jobIndex, code, holderSequence|nil, holderSlot|nil ]</c>. The holder is the
/// job that already has the unique key. It is nil if that is an earlier job of the same batch, which has no id.
/// </summary>
public readonly record struct RejectionRow(int JobIndex, ResultCode Code, ulong? HolderSequence, long? HolderSlot)
{
    internal const int RequiredFields = 4;

    public static bool TryRead(scoped ref MessagePackReader reader, out RejectionRow row)
    {
        row = default;
        if (!reader.TryReadRecordHeader(RequiredFields, out int rest))
            return false;
        if (!reader.TryReadInt32(out int index) || !reader.TryReadEnum(out ResultCode code))
            return false;
        if (!reader.TryReadUInt64OrNil(out ulong? sequence) || !reader.TryReadInt64OrNil(out long? slot))
            return false;
        row = new RejectionRow(index, code, sequence, slot);
        return reader.TryEndRecord(rest);
    }
}
