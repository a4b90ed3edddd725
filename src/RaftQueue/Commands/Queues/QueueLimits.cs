using RaftQueue.Client.Administration;
using RaftQueue.Output;

namespace RaftQueue.Commands;

/// <summary>Summarizes a queue's limits, and the jobs that a limit or a pause is holding back.</summary>
internal static class QueueLimits
{
    private const int MaxLimitsShown = 3;

    /// <summary>
    /// Formats the limits, for example <c>concurrency 5, 10/s, 1000 jobs, limit stripe</c>. Returns an empty string if there are
    /// none.
    /// </summary>
    public static string Text(QueueInfo queue)
    {
        var words = new List<string>();
        if (queue.Settings.Concurrency is { } concurrency)
            words.Add($"concurrency {concurrency}");
        if (queue.Settings.GroupConcurrency is { } perGroup)
            words.Add($"group concurrency {perGroup}");
        if (queue.Settings.OnDead == OnDead.Hold)
            words.Add("on dead hold");
        if (queue.Settings.Rate is { } rate)
            words.Add(Rates.Text(rate));
        if (queue.Settings.MaxJobs is { } maxJobs)
            words.Add(Words.Count(maxJobs, "job"));
        words.AddRange((queue.Settings.Defaults?.Limits ?? []).Select(name => $"limit {name}"));
        return string.Join(", ", words);
    }

    /// <summary>Describes what currently holds jobs back or waits for an operator, or returns an empty string.</summary>
    public static string Now(QueueInfo queue)
    {
        string[] parts =
        [
            queue.HeldGroups > 0 ? Words.Count(queue.HeldGroups, "held group") : "",
            Held(queue),
            queue.JobsWithUnreadMessages > 0 ? $"{Words.Count(queue.JobsWithUnreadMessages, "job")} with unread messages" : "",
        ];
        return string.Join(", ", parts.Where(part => part.Length > 0));
    }

    /// <summary>
    /// Describes what currently keeps the queue's jobs from starting, or returns an empty string. The queue's own rate limit is
    /// never named, because it is impossible to know whether jobs are waiting for that limit or for a worker.
    /// </summary>
    private static string Held(QueueInfo queue)
    {
        string jobs = queue.Counts.Ready > 0 ? $", {queue.Counts.Ready} held back" : "";
        if (queue.Paused)
            return "paused" + jobs;
        if (queue.Counts.Unfinished >= queue.Settings.MaxJobs)
            return "full";
        if (jobs.Length > 0 && queue.Counts.Leased >= queue.Settings.Concurrency)
            return "at its limit" + jobs;
        string named = string.Join(
            ", ",
            queue.HeldBy.Take(MaxLimitsShown).Select(held => $"{held.Jobs} held back by {held.Limit}")
        );
        return queue.HeldBy.Count > MaxLimitsShown ? named + ", ..." : named;
    }
}
