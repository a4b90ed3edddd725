using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>A job's history of attempts, which is bounded and merges consecutive releases.</summary>
internal static class ModelAttempts
{
    public static bool IsMergeable(ModelAttempt attempt) => attempt.Outcome == AttemptOutcome.Released;

    public static void Displace(ModelJob job) => job.Attempts.RemoveAt(Math.Max(0, job.Attempts.FindIndex(IsMergeable)));

    public static void Compact(ModelJob job)
    {
        if (job.Attempts is [.., var earlier, var last] && IsMergeable(earlier) && IsMergeable(last))
        {
            job.StartedAt = last.StartedAt = earlier.StartedAt;
            last.Count += earlier.Count;
            job.Attempts.Remove(earlier);
        }

        if (job.Attempts.Count > JobLimits.RetainedAttempts)
            Displace(job);
    }

    /// <summary>Adds an outcome that no worker reported to the job's history, as attempt 0.</summary>
    public static void RecordWithoutLease(ModelJob job, long nowMs, AttemptOutcome outcome, string? error)
    {
        if (job.Attempts.Count == JobLimits.RetainedAttempts)
            Displace(job);
        job.Attempts.Add(
            new ModelAttempt
            {
                StartedAt = nowMs,
                EndedAt = nowMs,
                Outcome = outcome,
                Error = error,
            }
        );
    }
}
