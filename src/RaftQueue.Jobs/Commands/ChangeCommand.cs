using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Commands;

/// <summary>
/// Updates some fields of one job: <c>[ envelope, slot, sequence, ifVersion|nil, fields, job ]</c>. Each field in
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

    /// <summary>Writes everything except the job, which the caller must write next.</summary>
    public static void WriteStart(
        in MessagePackWriter writer,
        in CommandEnvelope envelope,
        in JobId id,
        long? ifVersion,
        ChangedFields fields
    )
    {
        envelope.WriteStart(writer, RequiredFields);
        writer.WriteInt64(id.Slot);
        writer.WriteUInt64(id.Sequence);
        writer.WriteInt64OrNil(ifVersion);
        writer.WriteInt64((byte)fields);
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
        return JobSpec.TryRead(ref reader, out command.Job) && reader.TryEndRecord(rest);
    }
}
