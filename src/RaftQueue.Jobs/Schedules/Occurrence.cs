namespace RaftQueue.Jobs;

/// <summary>One run of a recurring schedule. Times are Unix ms.</summary>
/// <param name="Schedule">The schedule's name.</param>
/// <param name="NextMs">The time of the following occurrence, or null if none is expected.</param>
/// <param name="PeriodMs">The gap to that occurrence. For a manual run, it is the gap after it.</param>
internal readonly record struct Occurrence(byte[] Schedule, long TimeMs, long? NextMs, long PeriodMs)
{
    /// <summary>What a change to daylight saving time takes from a period.</summary>
    private const long MaxExcessMs = 3_600_000;

    private const long WindowPerExcess = 20;

    /// <param name="schedule">The schedule, whose first time follows this occurrence.</param>
    public static Occurrence At(long timeMs, in ScheduleRecord schedule) =>
        new(schedule.NameText(), timeMs, schedule.Times[0], schedule.Times[0] - timeMs);

    public static Occurrence Manual(long nowMs, in ScheduleRecord schedule) =>
        new(
            schedule.NameText(),
            nowMs,
            schedule is { Count: > 1, Paused: false } ? schedule.Times[0] : null,
            schedule.Times[1] - schedule.Times[0]
        );

    /// <summary>
    /// Returns what remains of a unique window that begins at this occurrence. A window that is about as long as the period ends
    /// just before the next occurrence, because its author does not want to lose that run.
    /// </summary>
    public long RemainingWindowMs(long windowMs, long nowMs)
    {
        long endMs = TimeMs + windowMs;
        if (endMs >= NextMs && Math.Abs(windowMs - PeriodMs) <= Math.Min(MaxExcessMs, windowMs / WindowPerExcess))
            endMs = NextMs.Value - 1;
        return Math.Max(0, endMs - nowMs);
    }
}
