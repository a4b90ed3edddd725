using RaftQueue.Client;
using RaftQueue.Output;

namespace RaftQueue.Commands;

/// <summary>A queue's limits in few words, and what they or a pause keep from being done.</summary>
internal static class QueueLimits
{
    private const int MaxLimitsShown = 3;

    /// <summary>Such as <c>5 at once, 10/s, 1000 jobs, limit stripe</c>; empty when there are none.</summary>
    public static string Text(QueueInfo queue)
    {
        var words = new List<string>();
        if (queue.Settings.Concurrency is { } concurrency) words.Add($"{concurrency} at once");
        if (queue.Settings.GroupConcurrency is { } ofGroup) words.Add($"{ofGroup} at once of a group");
        if (queue.Settings.Rate is { } rate) words.Add(Rates.Text(rate));
        if (queue.Settings.MaxJobs is { } most) words.Add(Words.Count(most, "job"));
        words.AddRange((queue.Settings.Defaults?.Limits ?? []).Select(name => $"limit {name}"));
        return string.Join(", ", words);
    }

    /// <summary>
    /// What holds jobs back now; empty when nothing does. The queue's own rate is not named: whether jobs wait for it or for a
    /// worker is not to be seen.
    /// </summary>
    public static string Held(QueueInfo queue)
    {
        string jobs = queue.Counts.Ready > 0 ? $", {queue.Counts.Ready} held back" : "";
        if (queue.Paused) return "paused" + jobs;
        if (queue.Counts.Unfinished >= queue.Settings.MaxJobs) return "full";
        if (jobs.Length > 0 && queue.Counts.Leased >= queue.Settings.Concurrency) return "at its limit" + jobs;
        string named =
            string.Join(", ", queue.HeldBy.Take(MaxLimitsShown).Select(held => $"{held.Jobs} held back by {held.Limit}"));
        return queue.HeldBy.Count > MaxLimitsShown ? named + ", ..." : named;
    }
}
