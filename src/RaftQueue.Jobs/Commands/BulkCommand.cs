using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Commands;

/// <summary>
/// Changes all jobs that match a filter: <c>[ envelope, action, filter ]</c>, followed by the destination queue for a move.
/// </summary>
public ref struct BulkCommand
{
    private const int FieldCount = 3;

    public CommandEnvelope Envelope;
    public BulkAction Action;
    public JobFilter Filter;

    /// <summary>The destination queue of a move, which is optional for a move back. Empty for other actions.</summary>
    public ReadOnlySpan<byte> To;

    public static void Write(
        in MessagePackWriter writer,
        in CommandEnvelope envelope,
        BulkAction action,
        in JobFilter filter,
        ReadOnlySpan<byte> to = default
    )
    {
        envelope.WriteStart(writer, to.IsEmpty ? FieldCount : FieldCount + 1);
        writer.WriteInt64((byte)action);
        filter.Write(writer);
        if (!to.IsEmpty)
            writer.WriteString(to);
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out BulkCommand command)
    {
        command = default;
        bool moves = CommandEnvelope.TryReadStart(body, FieldCount + 1, out MessagePackReader reader, out command.Envelope);
        return (moves || CommandEnvelope.TryReadStart(body, FieldCount, out reader, out command.Envelope))
            && reader.TryReadEnum(out command.Action)
            && reader.TryReadRaw(out ReadOnlySpan<byte> filter)
            && JobFilter.TryRead(filter, out command.Filter)
            && (command.Action == BulkAction.MoveBack || moves == (command.Action == BulkAction.Move))
            && (!moves || reader.TryReadQueueName(out command.To));
    }
}
