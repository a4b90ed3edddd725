using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Commands;

/// <summary>Purges, redrives, pauses or resumes one queue: <c>[ envelope, queue ]</c>.</summary>
public ref struct QueueCommand
{
    private const int RequiredFields = 2;

    public CommandEnvelope Envelope;
    public ReadOnlySpan<byte> Queue;

    public static void Write(in MessagePackWriter writer, in CommandEnvelope envelope, ReadOnlySpan<byte> queue)
    {
        envelope.WriteStart(writer, RequiredFields);
        writer.WriteString(queue);
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out QueueCommand command)
    {
        command = default;
        return CommandEnvelope.TryBegin(body, RequiredFields, out MessagePackReader reader, out int rest, out command.Envelope)
            && reader.TryReadQueueName(out command.Queue)
            && reader.TryEndRecord(rest);
    }
}
