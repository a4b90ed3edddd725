using RaftQueue.Primitives;

namespace RaftQueue.Checkers;

/// <summary>
/// Checks property P14: whenever a job of a queue with a <c>rate</c> starts, at most <c>permits</c> jobs, including this one,
/// have started in the preceding <c>perMs</c>, even if the queue's settings changed in between. Checks every lease in the log.
/// O(n).
/// </summary>
public static class RateChecker
{
    /// <summary>Checks the run and returns the number of leases that were subject to a rate limit.</summary>
    public static int Check(RunRecord record)
    {
        ArgumentNullException.ThrowIfNull(record);
        int limited = 0;
        foreach (
            IGrouping<(ShardId, int), LogGrant> queue in (record.Truth?.Shards ?? [])
                .SelectMany(shard => shard.Grants)
                .GroupBy(grant => (grant.Job.Shard, grant.Queue))
        )
        {
            LogGrant[] grants = [.. queue];
            for (int i = 0; i < grants.Length; i++)
            {
                if (grants[i].Rate is not { } rate)
                    continue;
                limited++;
                if (i < rate.Permits)
                    continue;
                long tookMs = grants[i].StampMs - grants[i - rate.Permits].StampMs;
                Require.That(
                    tookMs > rate.PerMs,
                    $"P14: {rate.Permits + 1} jobs of a queue started within {tookMs} ms, "
                        + $"but the limit is {rate.Permits} per {rate.PerMs} ms; the last is {grants[i]}"
                );
            }
        }

        return limited;
    }
}
