using System.Collections.Concurrent;

namespace RaftQueue.Client;

/// <summary>Leaves the jobs that a worker does not understand for a newer worker. Thread-safe.</summary>
internal sealed class UnknownJobs(WorkerOptions options)
{
    private static readonly TimeSpan MinReleaseDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxReleaseDelay = TimeSpan.FromMinutes(5);

    private readonly ConcurrentDictionary<string, bool> _reportedQueues = new(StringComparer.Ordinal);

    /// <summary>
    /// Returns half the time since the job was first released, between one second and five minutes, so that the delay starts
    /// short and grows while no worker handles the job.
    /// </summary>
    public static TimeSpan GetReleaseDelay(JobInfo job)
    {
        DateTimeOffset[] starts =
        [
            .. job
                .Attempts.Reverse()
                .TakeWhile(attempt => attempt.Outcome is "running" or "released")
                .Select(attempt => attempt.StartedAt),
        ];
        long elapsedTicks = starts.Length == 0 ? 0 : (starts[0] - starts[^1]).Ticks;
        return TimeSpan.FromTicks(Math.Clamp(elapsedTicks / 2, MinReleaseDelay.Ticks, MaxReleaseDelay.Ticks));
    }

    /// <summary>Returns the release of a job whose state has an unknown format, or null. Reports one job per queue.</summary>
    public JobOutcome? ReleaseIfUnreadable(JobInfo job)
    {
        if (job.ResumeState is null || options.AcceptsAnyState || ResumeDocument.Parse(job) is not null)
            return null;
        if (_reportedQueues.TryAdd(job.Queue, true))
        {
            string problem = $"Job {job.Id} in queue {job.Queue} has a resume state of an unknown format.";
            options.OnError?.Invoke(new RaftQueueException("unknown_state", $"{problem} Such jobs are left for a newer worker."));
        }

        return JobOutcome.ReleaseUnstarted(GetReleaseDelay(job), "The worker cannot read the job's resume state.");
    }
}
