using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>A position among a job's messages of one name, which are numbered from 0: <c>[ name, index ]</c>.</summary>
public sealed record MessagePosition(byte[] Name, int Index)
{
    private const int RequiredFields = 2;

    internal void Write(in MessagePackWriter writer)
    {
        writer.WriteRecordHeader(RequiredFields);
        writer.WriteString(Name.AsSpan());
        writer.WriteInt64(Index);
    }

    internal static bool TryRead(scoped ref MessagePackReader reader, out MessagePosition? position)
    {
        position =
            reader.TryReadRecordHeader(RequiredFields, out int rest)
            && reader.TryReadStringOrNil(JobLimits.MaxMessageNameBytes, out ReadOnlySpan<byte> name)
            && !name.IsEmpty
            && reader.TryReadInt32(out int index)
            && index is >= 0 and <= JobLimits.MaxMessages
            && reader.TryEndRecord(rest)
                ? new MessagePosition(name.ToArray(), index)
                : null;
        return position is not null;
    }

    internal static bool TryReadAll(scoped ref MessagePackReader reader, out IReadOnlyList<MessagePosition>? positions)
    {
        List<MessagePosition> read = [];
        positions = read;
        if (!reader.TryReadArrayHeader(out int count) || count > JobLimits.MaxMessages)
            return false;
        while (read.Count < count && TryRead(ref reader, out MessagePosition? position))
            read.Add(position!);
        return read.Count == count;
    }
}
