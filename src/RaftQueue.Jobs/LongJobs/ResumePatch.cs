using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>
/// A change to the resume state in an extend, nack or release: <c>[ operations, baseSequence|nil, sequence ; progressed ]</c>.
/// </summary>
public ref struct ResumePatch
{
    private const int RequiredFields = 3;

    /// <summary>A <see cref="JsonPatch"/> of at most <see cref="JobLimits.MaxResumeStateBytes"/> bytes, or empty.</summary>
    public ReadOnlySpan<byte> Operations;

    /// <summary>The sequence of the only write to whose state the operations apply, or null for the leased state.</summary>
    public long? BaseSequence;

    /// <summary>The position of this write among the writes of its lease. It is above 0 and <see cref="BaseSequence"/>.</summary>
    public long Sequence;

    /// <inheritdoc cref="ResumeWrite.Progressed"/>
    public bool Progressed;

    public readonly bool IsEmpty => Operations.IsEmpty;

    public readonly void Write(in MessagePackWriter writer)
    {
        RecordWriter record = writer.WriteRecordHeader(RequiredFields);
        writer.WriteBinary(Operations);
        writer.WriteInt64OrNil(BaseSequence);
        writer.WriteInt64(Sequence);
        if (record.BeginOptional(Progressed))
            writer.WriteBool(true);
    }

    internal static bool TryRead(scoped ref MessagePackReader reader, out ResumePatch patch)
    {
        patch = default;
        return reader.TryReadRecordHeader(RequiredFields, out int rest)
            && reader.TryReadBinaryOrNil(JobLimits.MaxResumeStateBytes, out patch.Operations)
            && reader.TryReadInt64OrNil(out patch.BaseSequence)
            && reader.TryReadInt64(out patch.Sequence)
            && patch is { IsEmpty: false, BaseSequence: null or >= 0 }
            && patch.Sequence > (patch.BaseSequence ?? 0)
            && reader.TryReadOptionalFlag(ref rest, out patch.Progressed)
            && reader.TryEndRecord(rest);
    }
}
