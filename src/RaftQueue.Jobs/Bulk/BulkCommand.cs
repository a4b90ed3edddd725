using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>Changes all jobs that match a filter: <c>[ envelope, action, filter, to? ]</c>.</summary>
public ref struct BulkCommand
{
    private const int RequiredFields = 3;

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
        RecordWriter record = envelope.WriteStart(writer, RequiredFields);
        writer.WriteInt64((byte)action);
        filter.Write(writer);
        if (record.BeginOptional(!to.IsEmpty))
            writer.WriteString(to);
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out BulkCommand command)
    {
        command = default;
        return CommandEnvelope.TryBegin(body, RequiredFields, out MessagePackReader reader, out int rest, out command.Envelope)
            && reader.TryReadEnum(out command.Action)
            && reader.TryReadRaw(out ReadOnlySpan<byte> filter)
            && JobFilter.TryRead(filter, out command.Filter)
            && (reader.TryReadAbsent(ref rest) || reader.TryReadQueueName(out command.To))
            && (command.Action == BulkAction.MoveBack || command.To.IsEmpty == (command.Action != BulkAction.Move))
            && (command.Action != BulkAction.RetryNow || command.Filter.Retrying == true)
            && reader.TryEndRecord(rest);
    }
}
