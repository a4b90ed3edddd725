using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>
/// Identifies one job of a batch, so that sending it again has no effect: <c>[ text ; formerRequest ]</c>, or nil for a job
/// without a key. It needs <see cref="VersionGates.HasDeduplicationKeys"/>.
/// </summary>
public ref struct DeduplicationKey
{
    /// <summary>How long a key is stored.</summary>
    public const long WindowMs = 7 * 86_400_000;

    private const int RequiredFields = 1;

    /// <summary>The key, or empty if the job has none.</summary>
    public ReadOnlySpan<byte> Text;

    /// <summary>
    /// Empty, unless the job may have been sent before without this key. The text was then its unique key with a window, or the
    /// job was alone in a batch with this <see cref="CommandEnvelope.ScopedKey"/>.
    /// </summary>
    public ReadOnlySpan<byte> FormerRequest;

    public readonly void Write(in MessagePackWriter writer)
    {
        if (Text.IsEmpty)
        {
            writer.WriteNil();
            return;
        }

        RecordWriter record = writer.WriteRecordHeader(RequiredFields);
        writer.WriteString(Text);
        if (record.BeginOptional(!FormerRequest.IsEmpty))
            writer.WriteBinary(FormerRequest);
    }

    public static bool TryRead(scoped ref MessagePackReader reader, out DeduplicationKey key)
    {
        key = default;
        return reader.TryReadNil()
            || (
                reader.TryReadRecordHeader(RequiredFields, out int rest)
                && reader.TryReadStringOrNil(JobLimits.MaxKeyBytes, out key.Text)
                && !key.Text.IsEmpty
                && (reader.TryReadAbsent(ref rest) || CommandEnvelope.TryReadHash(ref reader, out key.FormerRequest))
                && reader.TryEndRecord(rest)
            );
    }
}
