namespace RaftQueue.Checkers;

/// <summary>When a schedule runs, as a client defined it. Months are those of UTC, and times are Unix ms.</summary>
public sealed record RequestedTiming(long? EveryMs = null, int? EveryMonths = null, long? StartAtMs = null, long? EndAtMs = null)
{
    /// <summary>Returns the occurrences after a time, also beyond the end. Without a start, they count from that time.</summary>
    internal IEnumerable<long> After(long afterMs)
    {
        long firstMs = StartAtMs ?? afterMs;
        for (long i = Math.Max(0, (afterMs - firstMs) / EveryMs ?? 0); ; i++)
        {
            long time = EveryMonths is { } months
                ? DateTimeOffset.FromUnixTimeMilliseconds(firstMs).AddMonths((int)i * months).ToUnixTimeMilliseconds()
                : firstMs + (i * EveryMs!.Value);
            if (time > afterMs)
                yield return time;
        }
    }

    internal bool IsBeforeEnd(long timeMs) => EndAtMs is null || timeMs < EndAtMs;
}
