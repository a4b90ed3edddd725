using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Commands;

/// <summary>Deletes, pauses, resumes or runs a recurring schedule: <c>[ envelope, name ]</c>.</summary>
public ref struct ScheduleCommand
{
    private const int FieldCount = 2;

    public CommandEnvelope Envelope;
    public ReadOnlySpan<byte> Name;

    public static void Write(in MessagePackWriter writer, in CommandEnvelope envelope, ReadOnlySpan<byte> name)
    {
        envelope.WriteStart(writer, FieldCount);
        writer.WriteString(name);
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out ScheduleCommand command)
    {
        command = default;
        return CommandEnvelope.TryReadStart(body, FieldCount, out MessagePackReader reader, out command.Envelope)
            && reader.TryReadQueueName(out command.Name);
    }
}
