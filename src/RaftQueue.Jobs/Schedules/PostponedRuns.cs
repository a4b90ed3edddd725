namespace RaftQueue.Jobs;

/// <summary>Decides when a run that was refused for lack of capacity is tried again.</summary>
internal static class PostponedRuns
{
    /// <summary>
    /// The minimum time between two attempts at a postponed run. Setting its timer can itself fill the state again, which must
    /// not cause a stream of ticks.
    /// </summary>
    private const long RetryMs = 1_000;

    /// <summary>
    /// A run that a quota or a full queue has refused is tried again after its lateness divided by this number, but at least
    /// once in <see cref="MaxRetryMs"/>. No entry of this shard need mark the moment at which it fits.
    /// </summary>
    private const long LatenessPerRetry = 16;

    private const long MaxRetryMs = 60_000;

    public static long RetryDelayMs(in ScheduleRecord schedule, VersionGates gates)
    {
        if (!schedule.Error.IsQuotaExceeded() && schedule.Error != ResultCode.QueueFull)
            return RetryMs;
        long latenessMs = schedule.ErrorAtMs - schedule.Times[0];

        // Each attempt may find room for only one job, so attempts must be more frequent than occurrences.
        if (gates.CatchesUpPostponedRuns && schedule.Count > 1)
            latenessMs = Math.Min(latenessMs, schedule.Times[1] - schedule.Times[0]);
        return Math.Clamp(latenessMs / LatenessPerRetry, RetryMs, MaxRetryMs);
    }
}
