using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Commands;

/// <summary>
/// Updates some fields of one job: <c>[ envelope, slot, sequence, ifVersion|nil, fields, job ; messages ]</c>. Each field in
/// <see cref="Fields"/> gets the value that a new job with the spec <see cref="Job"/> would have, including the queue's defaults.
/// </summary>
public ref struct ChangeCommand
{
    private const int RequiredFields = 6;

    public CommandEnvelope Envelope;
    public long Slot;
    public ulong Sequence;

    /// <summary>The required job version, or null for any version.</summary>
    public long? IfVersion;

    /// <summary>The fields to change. At least one must be set.</summary>
    public ChangedFields Fields;
    public JobSpec Job;

    /// <summary>What happens to the job's messages if it gets a different payload.</summary>
    public MessageChoice Messages;

    /// <summary>Writes the fields before the job. The caller must write the job, and then call <see cref="WriteEnd"/>.</summary>
    public static RecordWriter WriteStart(
        in MessagePackWriter writer,
        in CommandEnvelope envelope,
        in JobId id,
        long? ifVersion,
        ChangedFields fields
    )
    {
        RecordWriter record = envelope.WriteStart(writer, RequiredFields);
        writer.WriteInt64(id.Slot);
        writer.WriteUInt64(id.Sequence);
        writer.WriteInt64OrNil(ifVersion);
        writer.WriteInt64((byte)fields);
        return record;
    }

    public static void WriteEnd(in MessagePackWriter writer, RecordWriter record, MessageChoice messages)
    {
        if (record.BeginOptional(messages != MessageChoice.None))
            writer.WriteInt64((byte)messages);
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out ChangeCommand command)
    {
        command = default;
        if (
            !CommandEnvelope.TryBegin(body, RequiredFields, out MessagePackReader reader, out int rest, out command.Envelope)
            || !reader.TryReadInt64(out command.Slot)
            || !reader.TryReadUInt64(out command.Sequence)
            || !reader.TryReadInt64OrNil(out command.IfVersion)
            || !reader.TryReadInt32(out int fields)
            || fields is <= 0 or > (int)ChangedFields.All
        )
            return false;
        command.Fields = (ChangedFields)fields;
        return JobSpec.TryRead(ref reader, out command.Job)
            && (reader.TryReadAbsent(ref rest) || reader.TryReadMessageChoice(out command.Messages))
            && reader.TryEndRecord(rest);
    }
}
