using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Commands;

/// <summary>
/// Updates a queue's settings: <c>[ envelope, queue, replaceAll, settings ]</c>. PUT replaces all settings, and PATCH merges them
/// (RFC 7396; nil resets a field to its default). The settings are a map that uses the names of the HTTP API, except that the
/// jitter of <c>retry</c> is <c>jitterPpm</c>. See <see cref="QueueSettings"/>.
/// </summary>
public ref struct PutQueueCommand
{
    private const int RequiredFields = 4;

    public CommandEnvelope Envelope;
    public ReadOnlySpan<byte> Queue;
    public bool ReplaceAll;

    /// <summary>The settings, as an encoded map.</summary>
    public ReadOnlySpan<byte> Settings;

    public static void Write(
        in MessagePackWriter writer,
        in CommandEnvelope envelope,
        ReadOnlySpan<byte> queue,
        bool replaceAll,
        ReadOnlySpan<byte> settings
    )
    {
        envelope.WriteStart(writer, RequiredFields);
        writer.WriteString(queue);
        writer.WriteBool(replaceAll);
        writer.WriteRaw(settings);
    }

    /// <summary>Returns the dead letter queue that a map of settings sets, or null if it sets none.</summary>
    public static byte[]? DeadLetterQueueOf(ReadOnlySpan<byte> settings)
    {
        var reader = new MessagePackReader(settings);
        byte[]? target = null;
        Invariant.That(reader.TryReadMapHeader(out int count), "the settings were already validated");
        for (; count > 0; count--)
        {
            Invariant.That(reader.TryReadString(out ReadOnlySpan<byte> name), "the name of a setting is a string");
            if (name.SequenceEqual("deadLetterQueue"u8) && reader.TryReadString(out ReadOnlySpan<byte> queue))
                target = queue.ToArray();
            else
                Invariant.That(reader.TrySkip(), "a setting has a value");
        }

        return target;
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out PutQueueCommand command)
    {
        command = default;
        return CommandEnvelope.TryBegin(body, RequiredFields, out MessagePackReader reader, out int rest, out command.Envelope)
            && reader.TryReadQueueName(out command.Queue)
            && reader.TryReadBool(out command.ReplaceAll)
            && reader.NextType == MessagePackType.Map
            && reader.TryReadRaw(out command.Settings)
            && command.Settings.Length <= JobLimits.MaxSettingsBytes
            && reader.TryEndRecord(rest);
    }
}
