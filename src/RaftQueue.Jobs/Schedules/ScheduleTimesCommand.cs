using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>Supplies the next run times of schedules: <c>[ [ item, … ] ]</c>. See <see cref="ScheduleTimesItem"/>.</summary>
public ref struct ScheduleTimesCommand
{
    private const int RequiredFields = 1;

    public int Count;

    /// <summary>A reader positioned at the first of <see cref="Count"/> items.</summary>
    public MessagePackReader Items;

    /// <summary>Writes the start of the command. The caller must then write <paramref name="count"/> items.</summary>
    public static void WriteStart(in MessagePackWriter writer, int count)
    {
        writer.WriteRecordHeader(RequiredFields);
        writer.WriteArrayHeader(count);
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out ScheduleTimesCommand command)
    {
        command = default;
        var reader = new MessagePackReader(body);
        if (!reader.TryReadRecordHeader(RequiredFields, out int rest) || !reader.TryReadArrayHeader(out command.Count))
            return false;
        command.Items = reader;
        for (int i = 0; i < command.Count; i++)
        {
            if (!ScheduleTimesItem.TryRead(ref reader, out _))
                return false;
        }

        return reader.TryEndRecord(rest);
    }
}
