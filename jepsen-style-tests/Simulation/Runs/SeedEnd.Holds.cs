using RaftQueue.Checkers;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;

namespace RaftQueue.Simulation;

/// <summary>The part of the final phase that deals with the dead jobs at which groups wait.</summary>
internal sealed partial class SeedEnd
{
    private readonly HashSet<JobId> _retriedHeads = [];

    /// <summary>
    /// Retries half of the jobs that hold a group. It cancels the others, and those that still hold it after their retry. Returns
    /// whether there were any.
    /// </summary>
    private bool ReleaseHeldGroups()
    {
        List<(JobId Id, JobSnapshot State)> heads = FindJobs(new ModelFilter { States = [JobState.Dead] });
        heads.RemoveAll(job => !job.State.HoldsGroup);
        foreach ((JobId id, _) in heads)
            CancelOrRetry(id.Sequence % 2 == 0 && _retriedHeads.Add(id) ? OperationKind.Retry : OperationKind.Cancel, id);
        tally.Exemptions.Count(Exemption.HeldGroup, heads.Count);
        return heads.Count > 0;
    }
}
