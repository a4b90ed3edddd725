using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Commands;

/// <summary>Deletes a queue: <c>[ envelope, queue, force ]</c>. With <c>force</c>, the queue may have unfinished jobs.</summary>
public ref struct DeleteQueueCommand
{
    private const int FieldCount = 3;

    public CommandEnvelope Envelope;
    public ReadOnlySpan<byte> Queue;
    public bool Force;

    public static void Write(in MessagePackWriter writer, in CommandEnvelope envelope, ReadOnlySpan<byte> queue, bool force)
    {
        envelope.WriteStart(writer, FieldCount);
        writer.WriteString(queue);
        writer.WriteBool(force);
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out DeleteQueueCommand command)
    {
        command = default;
        return CommandEnvelope.TryReadStart(body, FieldCount, out MessagePackReader reader, out command.Envelope)
            && reader.TryReadQueueName(out command.Queue)
            && reader.TryReadBool(out command.Force);
    }
}
