using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Views;

/// <summary>
/// The result for one token of an extend: <c>[ status, expiresAt, remainingMs, cancelRequested ]</c>. The values are zero if the
/// lease was lost.
/// </summary>
public readonly record struct ExtendRow(LeaseVerbStatus Status, long ExpiresAtMs, long RemainingMs, bool CancelRequested)
{
    internal const int RequiredFields = 4;

    public static bool TryRead(scoped ref MessagePackReader reader, out ExtendRow row)
    {
        row = default;
        if (!reader.TryReadRecordHeader(RequiredFields, out int rest) || !reader.TryReadEnum(out LeaseVerbStatus status))
            return false;
        if (!reader.TryReadInt64(out long expires) || !reader.TryReadInt64(out long remaining))
            return false;
        if (!reader.TryReadBool(out bool cancelRequested))
            return false;
        row = new ExtendRow(status, expires, remaining, cancelRequested);
        return reader.TryEndRecord(rest);
    }
}
