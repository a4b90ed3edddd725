using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Commands;

/// <summary>Deletes a queue: <c>[ envelope, queue, force ]</c>. With <c>force</c>, the queue may have unfinished jobs.</summary>
public ref struct DeleteQueueCommand
{
    private const int RequiredFields = 3;

    public CommandEnvelope Envelope;
    public ReadOnlySpan<byte> Queue;
    public bool Force;

    public static void Write(in MessagePackWriter writer, in CommandEnvelope envelope, ReadOnlySpan<byte> queue, bool force)
    {
        envelope.WriteStart(writer, RequiredFields);
        writer.WriteString(queue);
        writer.WriteBool(force);
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out DeleteQueueCommand command)
    {
        command = default;
        return CommandEnvelope.TryBegin(body, RequiredFields, out MessagePackReader reader, out int rest, out command.Envelope)
            && reader.TryReadQueueName(out command.Queue)
            && reader.TryReadBool(out command.Force)
            && reader.TryEndRecord(rest);
    }
}
