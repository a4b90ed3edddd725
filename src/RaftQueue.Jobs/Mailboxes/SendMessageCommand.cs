using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>
/// Appends a message to a job: <c>[ envelope, slot, sequence, name, payload|nil, key|nil ; queue, uniqueKey ]</c>. The job that
/// holds the unique key, if any, takes precedence over the job with the slot and sequence.
/// </summary>
public ref struct SendMessageCommand
{
    private const int RequiredFields = 6;

    public CommandEnvelope Envelope;
    public long Slot;
    public ulong Sequence;
    public ReadOnlySpan<byte> Name;

    /// <inheritdoc cref="MessageView.Payload"/>
    public ReadOnlySpan<byte> Payload;

    /// <summary>Identifies the message among those of its job, so that a repetition is not stored. May be empty.</summary>
    public ReadOnlySpan<byte> Key;
    public ReadOnlySpan<byte> Queue;
    public ReadOnlySpan<byte> UniqueKey;

    public readonly void Write(in MessagePackWriter writer)
    {
        RecordWriter record = Envelope.WriteStart(writer, RequiredFields);
        writer.WriteInt64(Slot);
        writer.WriteUInt64(Sequence);
        writer.WriteString(Name);
        writer.WriteBinaryOrNil(Payload);
        writer.WriteStringOrNil(Key);
        if (record.BeginOptional(!Queue.IsEmpty))
            writer.WriteString(Queue);
        if (record.BeginOptional(!UniqueKey.IsEmpty))
            writer.WriteString(UniqueKey);
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out SendMessageCommand command)
    {
        command = default;
        return CommandEnvelope.TryBegin(body, RequiredFields, out MessagePackReader reader, out int rest, out command.Envelope)
            && reader.TryReadInt64(out command.Slot)
            && reader.TryReadUInt64(out command.Sequence)
            && reader.TryReadStringOrNil(JobLimits.MaxMessageNameBytes, out command.Name)
            && !command.Name.IsEmpty
            && reader.TryReadBinaryOrNil(JobLimits.MaxPayloadBytes, out command.Payload)
            && reader.TryReadStringOrNil(JobLimits.MaxKeyBytes, out command.Key)
            && (reader.TryReadAbsent(ref rest) || reader.TryReadQueueName(out command.Queue))
            && (reader.TryReadAbsent(ref rest) || reader.TryReadStringOrNil(JobLimits.MaxKeyBytes, out command.UniqueKey))
            && command.Queue.IsEmpty == command.UniqueKey.IsEmpty
            && reader.TryEndRecord(rest);
    }
}
