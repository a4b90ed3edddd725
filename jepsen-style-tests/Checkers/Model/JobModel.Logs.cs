using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>Job logs and merged releases.</summary>
public sealed partial class JobModel
{
    private void AppendLog(ModelJob job, ModelItem item, bool endsLease) =>
        job.Log = job.Log.Append(job, item.Logs, Now, endsLease, StateIsFull);

    private static bool IsMergeable(ModelAttempt attempt) => attempt.Outcome == AttemptOutcome.Released;

    private static void DisplaceAttempt(ModelJob job) => job.Attempts.RemoveAt(Math.Max(0, job.Attempts.FindIndex(IsMergeable)));

    private static void CompactAttempts(ModelJob job)
    {
        if (job.Attempts is [.., var earlier, var last] && IsMergeable(earlier) && IsMergeable(last))
        {
            job.StartedAt = last.StartedAt = earlier.StartedAt;
            last.Count += earlier.Count;
            job.Attempts.Remove(earlier);
        }

        if (job.Attempts.Count > JobLimits.RetainedAttempts)
            DisplaceAttempt(job);
    }
}
