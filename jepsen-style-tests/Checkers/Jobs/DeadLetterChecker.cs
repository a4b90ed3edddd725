using RaftQueue.Checkers.Model;

namespace RaftQueue.Checkers;

/// <summary>
/// Checks property P13: a job that dies in a queue with a dead-letter queue either continues there exactly once or stays dead,
/// whatever happens to the two queues' shards. The same holds for a moved job. The source shard's log shows the job leaving, and
/// the target shard's log shows it arriving. O(n).
/// </summary>
public static class DeadLetterChecker
{
    /// <summary>
    /// Runs the check and returns the number of jobs that were moved to another queue, such as a dead letter queue.
    /// </summary>
    public static int Check(RunRecord record)
    {
        ArgumentNullException.ThrowIfNull(record);
        List<ModelJob> jobs = [.. (record.Truth?.Shards ?? []).SelectMany(shard => shard.Jobs)];
        ILookup<string, ModelJob> copiesByOrigin = jobs.Where(job => job.Origin is not null)
            .ToLookup(job => job.Origin!, StringComparer.Ordinal);
        foreach (ModelJob job in jobs)
        {
            List<ModelJob> copies = [.. copiesByOrigin[NameOf(job)]];
            Require.That(
                job.MovedTo is null || copies.Exists(copy => NameOf(copy) == job.MovedTo),
                $"P13: job {NameOf(job)} should continue as {job.MovedTo}, which was never created"
            );
            if (copies.Count == 0)
                continue;
            string names = string.Join(" and ", copies.Select(NameOf));
            Require.That(copies.Count == 1, $"P13: job {NameOf(job)} died or was moved once but continues as {names}");
            Require.That(
                job.MovedTo is not null || job.HasMoved || job.IsInTransit || job.IsRemoved,
                $"P13: job {NameOf(job)} continues as {names} but is still {job.State}"
            );
        }

        return copiesByOrigin.Count;
    }

    private static string NameOf(ModelJob job) => ViewText.Reference(job.Sequence, job.Queue.Name)!;
}
