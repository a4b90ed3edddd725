using RaftQueue.Checkers.Model;

namespace RaftQueue.Checkers;

/// <summary>
/// P13: a job that died in a queue with a dead letter queue goes on there once, whatever happens to the shards of the two, or it stays dead; and so does one
/// that was moved. Each shard's log tells one half. O(n).
/// </summary>
public static class DeadLetterChecker
{
    /// <summary>Checks, and returns how many went on.</summary>
    public static int Check(RunRecord record)
    {
        ArgumentNullException.ThrowIfNull(record);
        List<ModelJob> jobs = [.. (record.Truth?.Shards ?? []).SelectMany(shard => shard.Jobs)];
        ILookup<string, ModelJob> letters = jobs.Where(job => job.Origin is not null).ToLookup(job => job.Origin!, StringComparer.Ordinal);
        foreach (ModelJob job in jobs)
        {
            List<ModelJob> there = [.. letters[NameOf(job)]];
            Require.That(
                job.MovedTo is null || there.Exists(letter => NameOf(letter) == job.MovedTo), $"P13: job {NameOf(job)} is to go on as {job.MovedTo}, which nobody made");
            if (there.Count == 0) continue;
            string names = string.Join(" and ", there.Select(NameOf));
            Require.That(there.Count == 1, $"P13: job {NameOf(job)} died or was moved once and goes on as {names}");
            Require.That(job.MovedTo is not null || job.HasMoved || job.IsUnderWay || job.Forgotten, $"P13: job {NameOf(job)} goes on as {names}, and is {job.State}");
        }

        return letters.Count;
    }

    private static string NameOf(ModelJob job) => Shots.Place(job.Sequence, job.Queue.Name)!;
}
