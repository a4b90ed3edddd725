using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>Deletes, pauses, resumes or runs a recurring schedule: <c>[ envelope, name ; condition ]</c>.</summary>
public ref struct ScheduleCommand
{
    private const int RequiredFields = 2;

    public CommandEnvelope Envelope;
    public ReadOnlySpan<byte> Name;
    public WriteCondition Condition;

    public static void Write(
        in MessagePackWriter writer,
        in CommandEnvelope envelope,
        ReadOnlySpan<byte> name,
        WriteCondition condition = default
    )
    {
        RecordWriter record = envelope.WriteStart(writer, RequiredFields);
        writer.WriteString(name);
        condition.Write(writer, record);
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out ScheduleCommand command)
    {
        command = default;
        return CommandEnvelope.TryBegin(body, RequiredFields, out MessagePackReader reader, out int rest, out command.Envelope)
            && reader.TryReadQueueName(out command.Name)
            && WriteCondition.TryRead(ref reader, ref rest, out command.Condition)
            && reader.TryEndRecord(rest);
    }
}
