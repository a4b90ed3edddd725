using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>A new resume state in an extend, nack or release: <c>[ state ; sequence, progressed ]</c>.</summary>
public ref struct ResumeWrite
{
    private const int RequiredFields = 1;

    /// <summary>
    /// The state as JSON text of at most <see cref="JobLimits.MaxResumeStateBytes"/> bytes. Empty if the call leaves the
    /// state unchanged.
    /// </summary>
    public ReadOnlySpan<byte> State;

    /// <summary>The position of this write among the writes of its lease, or null if it applies regardless of them.</summary>
    public long? Sequence;

    /// <summary>Whether the state contains new work, which resets the job's failures.</summary>
    public bool Progressed;

    public readonly bool IsEmpty => State.IsEmpty;

    public readonly void Write(in MessagePackWriter writer)
    {
        RecordWriter record = writer.WriteRecordHeader(RequiredFields);
        writer.WriteBinary(State);
        if (record.BeginOptional(Sequence is not null))
            writer.WriteInt64(Sequence!.Value);
        if (record.BeginOptional(Progressed))
            writer.WriteBool(true);
    }

    internal static bool TryRead(scoped ref MessagePackReader reader, out ResumeWrite write)
    {
        write = default;
        return reader.TryReadRecordHeader(RequiredFields, out int rest)
            && reader.TryReadBinaryOrNil(JobLimits.MaxResumeStateBytes, out write.State)
            && (reader.TryReadAbsent(ref rest) || reader.TryReadInt64OrNil(out write.Sequence))
            && write.Sequence is null or >= 0
            && reader.TryReadOptionalFlag(ref rest, out write.Progressed)
            && reader.TryEndRecord(rest);
    }
}
