namespace RaftQueue.Jobs;

/// <summary>One run of a recurring schedule. Times are Unix ms.</summary>
/// <param name="Schedule">The schedule's name.</param>
/// <param name="NextMs">The time of the following occurrence, or null for a manual run.</param>
internal readonly record struct Occurrence(byte[] Schedule, long TimeMs, long? NextMs)
{
    /// <summary>What a change to daylight saving time takes from a period.</summary>
    private const long MaxExcessMs = 3_600_000;

    private const long WindowPerExcess = 20;

    /// <summary>
    /// Returns what remains of a unique window that begins at this occurrence. A window that is about as long as the gap to the
    /// next occurrence ends just before it, because its author wants one job per period.
    /// </summary>
    public long RemainingWindowMs(long windowMs, long nowMs)
    {
        long endMs = TimeMs + windowMs;
        if (NextMs is { } nextMs && endMs >= nextMs && endMs - nextMs <= Math.Min(MaxExcessMs, windowMs / WindowPerExcess))
            endMs = nextMs - 1;
        return Math.Max(0, endMs - nowMs);
    }
}
