using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Commands;

/// <summary>
/// Reports that a queue of another shard has started or stopped naming a queue of this shard as its dead letter queue:
/// <c>[ envelope, [ queue, source, isNamed ] ]</c>.
/// </summary>
public ref struct NameQueueCommand
{
    private const int RequiredContentFields = 3;
    private const int RequiredFields = 2;

    public CommandEnvelope Envelope;

    /// <summary>The dead letter queue.</summary>
    public ReadOnlySpan<byte> Queue;

    /// <summary>The queue whose setting has changed.</summary>
    public ReadOnlySpan<byte> Source;
    public bool IsNamed;

    /// <summary>Writes the record that follows the envelope.</summary>
    public readonly void WriteContent(in MessagePackWriter writer)
    {
        writer.WriteRecordHeader(RequiredContentFields);
        writer.WriteString(Queue);
        writer.WriteString(Source);
        writer.WriteBool(IsNamed);
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out NameQueueCommand command)
    {
        command = default;
        return CommandEnvelope.TryBegin(body, RequiredFields, out MessagePackReader reader, out int rest, out command.Envelope)
            && reader.TryReadRecordHeader(RequiredContentFields, out int contentRest)
            && reader.TryReadQueueName(out command.Queue)
            && reader.TryReadQueueName(out command.Source)
            && reader.TryReadBool(out command.IsNamed)
            && reader.TryEndRecord(contentRest)
            && reader.TryEndRecord(rest);
    }

    /// <summary>Returns the dead letter queue of a record that <see cref="WriteContent"/> wrote.</summary>
    internal static ReadOnlySpan<byte> QueueOf(ReadOnlySpan<byte> content)
    {
        var reader = new MessagePackReader(content);
        Invariant.That(
            reader.TryReadRecordHeader(RequiredContentFields, out _) & reader.TryReadQueueName(out ReadOnlySpan<byte> queue),
            "a message that was sent can be read"
        );
        return queue;
    }
}
