using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>The result of a <see cref="SendMessageCommand"/>: <c>[ sequence, slot, index, isDuplicate ]</c>.</summary>
public readonly record struct SentMessageRow(ulong Sequence, long Slot, int Index, bool IsDuplicate)
{
    private const int RequiredFields = 4;

    public static bool TryRead(scoped ref MessagePackReader reader, out SentMessageRow row)
    {
        bool isValid =
            reader.TryReadRecordHeader(RequiredFields, out int rest)
            & reader.TryReadUInt64(out ulong sequence)
            & reader.TryReadInt64(out long slot)
            & reader.TryReadInt32(out int index)
            & reader.TryReadBool(out bool isDuplicate);
        row = new SentMessageRow(sequence, slot, index, isDuplicate);
        return isValid && reader.TryEndRecord(rest);
    }

    internal void Write(in MessagePackWriter writer)
    {
        writer.WriteRecordHeader(RequiredFields);
        writer.WriteUInt64(Sequence);
        writer.WriteInt64(Slot);
        writer.WriteInt64(Index);
        writer.WriteBool(IsDuplicate);
    }
}
