using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>
/// Reports the event for which an external job waits:
/// <c>[ envelope, slot, sequence, result|nil, error|nil ; completedBy ]</c>.
/// </summary>
public ref struct CompleteCommand
{
    private const int RequiredFields = 5;

    public CommandEnvelope Envelope;
    public long Slot;
    public ulong Sequence;

    /// <summary>The result as JSON text, or empty if there is none.</summary>
    public ReadOnlySpan<byte> Result;

    /// <summary>
    /// The error with which the job dies, in at most <see cref="JobLimits.MaxErrorBytes"/> bytes of UTF-8. Empty if the job
    /// succeeds. A command cannot have both a result and an error.
    /// </summary>
    public ReadOnlySpan<byte> Error;

    /// <summary>The name of the token that reported the event, or empty if the cluster requires no token.</summary>
    public ReadOnlySpan<byte> CompletedBy;

    public readonly void Write(in MessagePackWriter writer)
    {
        RecordWriter record = Envelope.WriteStart(writer, RequiredFields);
        writer.WriteInt64(Slot);
        writer.WriteUInt64(Sequence);
        writer.WriteBinaryOrNil(Result);
        writer.WriteStringOrNil(Error);
        if (record.BeginOptional(!CompletedBy.IsEmpty))
            writer.WriteString(CompletedBy);
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out CompleteCommand command)
    {
        command = default;
        return CommandEnvelope.TryBegin(body, RequiredFields, out MessagePackReader reader, out int rest, out command.Envelope)
            && reader.TryReadInt64(out command.Slot)
            && reader.TryReadUInt64(out command.Sequence)
            && reader.TryReadBinaryOrNil(JobLimits.MaxPayloadBytes, out command.Result)
            && reader.TryReadStringOrNil(JobLimits.MaxErrorBytes, out command.Error)
            && (command.Result.IsEmpty || command.Error.IsEmpty)
            && (reader.TryReadAbsent(ref rest) || reader.TryReadQueueName(out command.CompletedBy))
            && reader.TryEndRecord(rest);
    }
}
