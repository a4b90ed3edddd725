using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>
/// The result of starting a background purge, redrive or bulk change: <c>[ number, slot ]</c>. Together with the shard, these
/// form the operation's id (see <see cref="OperationId"/>).
/// </summary>
public readonly record struct OperationRow(ulong Number, long Slot)
{
    internal const int RequiredFields = 2;

    public static bool TryRead(scoped ref MessagePackReader reader, out OperationRow row)
    {
        row = default;
        if (!reader.TryReadRecordHeader(RequiredFields, out int rest))
            return false;
        if (!reader.TryReadUInt64(out ulong number) || !reader.TryReadInt64(out long slot))
            return false;
        row = new OperationRow(number, slot);
        return reader.TryEndRecord(rest);
    }
}
