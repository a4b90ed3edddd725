using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Checkers.Model;

/// <summary>Job logs and merged releases, which exist from <see cref="ClusterVersions.JobLogs"/>.</summary>
public sealed partial class JobModel
{
    private byte _clusterVersion;

    private bool HasJobLogs => _clusterVersion >= ClusterVersions.JobLogs;

    /// <summary>Applies the rules of a cluster version from now on, unless a higher version already applies.</summary>
    public void RaiseClusterVersion(byte version)
    {
        bool hadCapacityRules = HasCapacityRules;
        _clusterVersion = Math.Max(_clusterVersion, version);
        if (HasCapacityRules && !hadCapacityRules)
            AdoptDeadLetterQueues();
    }

    private bool Supports(byte version) => _clusterVersion >= version;

    private void AppendLog(ModelJob job, ModelItem item, bool endsLease)
    {
        if (HasJobLogs)
            job.Log = job.Log.Append(job, item.Logs, Now, endsLease, StateIsFull);
    }

    private bool IsMergeable(ModelAttempt attempt) => HasJobLogs && attempt.Outcome == AttemptOutcome.Released;

    private void DisplaceAttempt(ModelJob job) => job.Attempts.RemoveAt(Math.Max(0, job.Attempts.FindIndex(IsMergeable)));

    private void CompactAttempts(ModelJob job)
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
