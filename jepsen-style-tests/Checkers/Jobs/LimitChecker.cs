namespace RaftQueue.Checkers;

/// <summary>
/// Checks property P14: no job is leased beyond its queue's <c>concurrency</c>, or beyond the concurrency or rate of a named
/// limit that the job or its queue names. This holds for every lease in the log, and for every extend that restores an expired
/// lease, whatever path the job took. O(n).
/// </summary>
public static class LimitChecker
{
    public static void Check(RunRecord record)
    {
        ArgumentNullException.ThrowIfNull(record);
        foreach (ShardGroundTruth shard in record.Truth?.Shards ?? [])
            Check(shard.Permits);
    }

    public static void Check(IEnumerable<LogPermit> permits)
    {
        foreach (IGrouping<string, LogPermit> limit in permits.GroupBy(permit => permit.Name))
        {
            var startsMs = new List<long>();
            foreach (LogPermit permit in limit)
            {
                Require.That(
                    !(permit.Leased > permit.Setting.Concurrency),
                    $"P14: more jobs are leased than the limit allows: {permit}"
                );
                if (!permit.IsStart || permit.Setting.Rate is not { } rate)
                    continue;
                Require.That(
                    startsMs.Count < rate.Permits || permit.StampMs - startsMs[^(int)rate.Permits] > rate.PerMs,
                    $"P14: more jobs started within one span than the limit allows: {permit}"
                );
                startsMs.Add(permit.StampMs);
            }
        }
    }
}
