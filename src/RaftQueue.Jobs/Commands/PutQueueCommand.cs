using RaftQueue.MessagePack;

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
