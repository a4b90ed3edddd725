namespace RaftQueue.Runtime;

/// <summary>A time zone on Windows, which has no zone files. Clock changes are found by probing the offset.</summary>
internal sealed class WindowsZone(TimeZoneInfo zone) : ZoneRules
{
    private const long StepMs = 7 * 86_400_000L;

    public override (long OffsetMs, long UntilMs) OffsetAt(long timeMs)
    {
        long offsetMs = OffsetMs(timeMs);
        (long low, long high) = (timeMs, timeMs + StepMs);
        while (high - low > 1 && OffsetMs(high) != offsetMs)
        {
            long middle = low + ((high - low) / 2);
            (low, high) = OffsetMs(middle) == offsetMs ? (middle, high) : (low, middle);
        }

        return (offsetMs, high);
    }

    private long OffsetMs(long timeMs) =>
        zone.GetUtcOffset(DateTimeOffset.FromUnixTimeMilliseconds(timeMs)).Ticks / TimeSpan.TicksPerMillisecond;
}
