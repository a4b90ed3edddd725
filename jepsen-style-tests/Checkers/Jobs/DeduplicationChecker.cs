namespace RaftQueue.Checkers;

/// <summary>
/// Checks the part of property P9 that concerns deduplication keys: for seven days, only the first job with a key has an effect,
/// and all later ones report its job. O(n log n).
/// </summary>
public static class DeduplicationChecker
{
    public static void Check(RunRecord record)
    {
        foreach ((Operation call, RequestedJob asked, RequestedJob first) in Repetitions(record))
        {
            Require.That(
                asked is { Created: false, Replaced: null } && asked.Job?.Key() == first.Job?.Key(),
                $"P9: {call} repeats the deduplication key {asked.DeduplicationKey} of job {first.Job}, but has its own outcome"
            );
        }
    }

    /// <summary>Returns the requested jobs that must have no effect, whatever their unique keys are.</summary>
    public static HashSet<RequestedJob> RepeatedJobs(RunRecord record) => [.. Repetitions(record).Select(one => one.Asked)];

    private static IEnumerable<(Operation Call, RequestedJob Asked, RequestedJob First)> Repetitions(RunRecord record)
    {
        var firsts = new Dictionary<(string Queue, string Key), (RequestedJob Job, long UntilMs)>();
        foreach (
            Operation call in record.History.Ok(OperationKind.Enqueue).Where(call => !call.Replayed).OrderBy(call => call.Place)
        )
        {
            foreach (RequestedJob asked in call.Jobs.Where(asked => asked.DeduplicationKey is not null))
            {
                long nowMs = record.Truth?.StampOf(call.Shard, call.Index) ?? 0;
                if (firsts.TryGetValue((call.Queue, asked.DeduplicationKey!), out var first) && nowMs < first.UntilMs)
                    yield return (call, asked, first.Job);
                else
                    firsts[(call.Queue, asked.DeduplicationKey!)] = (asked, nowMs + (long)TimeSpan.FromDays(7).TotalMilliseconds);
            }
        }
    }
}
