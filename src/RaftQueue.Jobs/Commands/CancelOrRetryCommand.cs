using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Commands;

/// <summary>
/// Cancels or retries one job: <c>[ envelope, slot, sequence, ifVersion|nil ; force, resumeState, messages ]</c>. The envelope
/// holds the idempotency key, and the slot and sequence number identify the job.
/// </summary>
public ref struct CancelOrRetryCommand
{
    private const int RequiredFields = 4;

    public CommandEnvelope Envelope;
    public long Slot;
    public ulong Sequence;

    /// <summary>The required job version, or null for any version.</summary>
    public long? IfVersion;

    /// <summary>
    /// For a cancel, whether it ends the job's lease instead of asking its worker to stop. For a retry, whether a job with
    /// <c>onDependencyFailure: run</c> accepts dependencies that were cancelled along with it.
    /// </summary>
    public bool Force;

    /// <summary>For a retry, the JSON text that replaces the job's resume state. Empty to keep the state.</summary>
    public ReadOnlySpan<byte> ResumeState;

    /// <summary>For the retry of a succeeded job, what happens to its messages.</summary>
    public MessageChoice Messages;

    public static void Write(
        in MessagePackWriter writer,
        in CommandEnvelope envelope,
        in JobId id,
        long? ifVersion,
        bool force = false,
        ReadOnlySpan<byte> resumeState = default,
        MessageChoice messages = default
    )
    {
        RecordWriter record = envelope.WriteStart(writer, RequiredFields);
        writer.WriteInt64(id.Slot);
        writer.WriteUInt64(id.Sequence);
        writer.WriteInt64OrNil(ifVersion);
        if (record.BeginOptional(force))
            writer.WriteBool(true);
        if (record.BeginOptional(!resumeState.IsEmpty))
            writer.WriteBinary(resumeState);
        if (record.BeginOptional(messages != MessageChoice.None))
            writer.WriteInt64((byte)messages);
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out CancelOrRetryCommand command)
    {
        command = default;
        return CommandEnvelope.TryBegin(body, RequiredFields, out MessagePackReader reader, out int rest, out command.Envelope)
            && reader.TryReadInt64(out command.Slot)
            && reader.TryReadUInt64(out command.Sequence)
            && reader.TryReadInt64OrNil(out command.IfVersion)
            && reader.TryReadOptionalFlag(ref rest, out command.Force)
            && (
                reader.TryReadAbsent(ref rest)
                || reader.TryReadBinaryOrNil(JobLimits.MaxResumeStateBytes, out command.ResumeState)
            )
            && (reader.TryReadAbsent(ref rest) || reader.TryReadMessageChoice(out command.Messages))
            && reader.TryEndRecord(rest);
    }
}
