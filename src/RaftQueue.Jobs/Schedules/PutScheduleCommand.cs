using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>Creates or replaces a schedule: <c>[ envelope, name, schedule ; condition ]</c>.</summary>
public ref struct PutScheduleCommand
{
    private const int RequiredFields = 3;

    public CommandEnvelope Envelope;
    public ReadOnlySpan<byte> Name;
    public ReadOnlySpan<byte> EncodedSpec;
    public ScheduleSpec Spec;
    public WriteCondition Condition;

    public static void Write(
        in MessagePackWriter writer,
        in CommandEnvelope envelope,
        ReadOnlySpan<byte> name,
        scoped in ScheduleSpec spec,
        WriteCondition condition = default
    )
    {
        RecordWriter record = envelope.WriteStart(writer, RequiredFields);
        writer.WriteString(name);
        spec.Write(writer);
        condition.Write(writer, record);
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out PutScheduleCommand command)
    {
        command = default;
        return CommandEnvelope.TryBegin(body, RequiredFields, out MessagePackReader reader, out int rest, out command.Envelope)
            && reader.TryReadQueueName(out command.Name)
            && reader.TryReadRaw(out command.EncodedSpec)
            && ScheduleSpec.TryRead(command.EncodedSpec, out command.Spec)
            && WriteCondition.TryRead(ref reader, ref rest, out command.Condition)
            && reader.TryEndRecord(rest);
    }
}
