using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Views;

/// <summary>
/// The result for one token of an extend: <c>[ status, expiresAt, remainingMs, cancelRequested ; resumeSequence ]</c>. The values
/// are zero if the lease was lost.
/// </summary>
public readonly record struct ExtendRow(LeaseVerbStatus Status, long ExpiresAtMs, long RemainingMs, bool CancelRequested)
{
    internal const int RequiredFields = 4;

    /// <summary>
    /// For an extend with a <see cref="ResumePatch"/>, the highest sequence that the lease has stored. The patch was not applied
    /// if its own sequence is higher.
    /// </summary>
    public long? ResumeSequence { get; init; }

    public static bool TryRead(scoped ref MessagePackReader reader, out ExtendRow row)
    {
        row = default;
        if (!reader.TryReadRecordHeader(RequiredFields, out int rest) || !reader.TryReadEnum(out LeaseVerbStatus status))
            return false;
        if (!reader.TryReadInt64(out long expires) || !reader.TryReadInt64(out long remaining))
            return false;
        if (!reader.TryReadBool(out bool cancelRequested))
            return false;
        long? resumeSequence = null;
        if (!reader.TryReadAbsent(ref rest) && !reader.TryReadInt64OrNil(out resumeSequence))
            return false;
        row = new ExtendRow(status, expires, remaining, cancelRequested) { ResumeSequence = resumeSequence };
        return reader.TryEndRecord(rest);
    }
}
