namespace RaftQueue.Jobs.Statistics;

/// <summary>Consecutive intervals of equal length. <see cref="FromMs"/> is a Unix time and a multiple of the length.</summary>
public readonly record struct Period(long FromMs, long StepMs, int Steps)
{
    public const long MinuteMs = 60_000;
    public const long QuarterMs = 15 * MinuteMs;

    public static Period Hour(long nowMs) => Until(nowMs, MinuteMs, 60);

    public static Period Day(long nowMs) => Until(nowMs, QuarterMs, 96);

    public long StartOf(int step) => FromMs + (step * StepMs);

    private static Period Until(long nowMs, long stepMs, int steps) =>
        new(((nowMs / stepMs) + 1 - steps) * stepMs, stepMs, steps);
}
