using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Commands;

/// <summary>
/// The common layout of the ack, nack, extend, release and reschedule commands, with one item per lease: <c>[ envelope, [ item, …
/// ] ]</c>.
/// </summary>
public ref struct LeaseVerbCommand
{
    private const int RequiredFields = 2;

    public CommandEnvelope Envelope;
    public int Count;

    /// <summary>A reader positioned at the first item. Copy it before reading.</summary>
    public MessagePackReader Items;

    /// <summary>The number of the command's fields that follow the list of items.</summary>
    public int Rest;

    /// <summary>
    /// Writes the start of the command. The caller must then write <paramref name="count"/> items, one per lease token.
    /// </summary>
    public static void WriteStart(in MessagePackWriter writer, in CommandEnvelope envelope, int count)
    {
        envelope.WriteStart(writer, RequiredFields);
        writer.WriteArrayHeader(count);
    }

    /// <summary>
    /// Reads the start of the command, up to its list of per-lease items. The caller must read and validate the items.
    /// </summary>
    public static bool TryReadStart(ReadOnlySpan<byte> body, out LeaseVerbCommand command)
    {
        command = default;
        return CommandEnvelope.TryBegin(body, RequiredFields, out command.Items, out command.Rest, out command.Envelope)
            && command.Items.TryReadArrayHeader(out command.Count)
            && command.Count <= JobLimits.MaxRowsPerCommand;
    }
}
