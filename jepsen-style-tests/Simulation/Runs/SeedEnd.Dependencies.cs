using RaftQueue.Checkers;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Simulation;

/// <summary>
/// The part of the final phase that handles jobs that still wait for a dependency or an event when all others have finished.
/// </summary>
internal sealed partial class SeedEnd
{
    /// <summary>
    /// A snapshot of all jobs, taken when the final phase first found no more jobs to lease. The dependency checker (P15) uses it
    /// to verify that each blocked job had a reason to be blocked.
    /// </summary>
    private Dictionary<JobId, JobSnapshot>? _idleJobs;

    /// <summary>
    /// Completes most of the external jobs that still wait and cancels the others. Returns whether there were any.
    /// </summary>
    private bool EndExternalJobs()
    {
        List<(JobId Id, JobSnapshot State)> waiting = FindJobs(new ModelFilter { States = [JobState.Blocked] });
        waiting.RemoveAll(job => job.State.Reason != JobReason.External);
        foreach ((JobId id, _) in waiting)
        {
            SimulatedNode node = cluster.Nodes[history.NextId % cluster.Nodes.Count];
            bool cancels = id.Sequence % 4 == 0;
            Operation end = New(node, cancels ? OperationKind.Cancel : OperationKind.Complete, "", id);
            end.Shard = id.Shard;
            Complete(node, end, cancels ? ClientCommands.CancelOrRetry(end) : ClientCommands.Complete(end));
        }

        tally.Exemptions.Count(Exemption.AwaitedEvent, waiting.Count);
        return waiting.Count > 0;
    }

    /// <summary>Cancels one job of a proven cycle of groups in each shard that has one. Returns whether there was any.</summary>
    private bool BreakGroupCycles()
    {
        List<(JobId Id, JobSnapshot State)> blocked = FindJobs(new ModelFilter { States = [JobState.Blocked] });
        if (!blocked.Exists(job => job.State.Reason is JobReason.None or JobReason.Predecessor))
            return false;
        bool hasCycle = false;
        foreach (ShardGroundTruth shard in Replay(ended: false)?.Shards ?? [])
        {
            if (GroupCycles.Find(shard.Jobs) is not var (holder, exemption))
                continue;
            JobId id = blocked.Single(job => job.Id.Shard == shard.Shard && job.Id.Sequence == holder.Sequence).Id;
            CancelOrRetry(OperationKind.Cancel, id);
            tally.Exemptions.Count(exemption);
            hasCycle = true;
        }

        return hasCycle;
    }

    private void CancelOrRetry(OperationKind kind, JobId id)
    {
        SimulatedNode node = cluster.Nodes[history.NextId % cluster.Nodes.Count];
        Operation call = New(node, kind, "", id);
        call.Shard = id.Shard;
        Complete(node, call, ClientCommands.CancelOrRetry(call));
    }

    /// <summary>
    /// Cancels the jobs that still wait for a dependency, and returns whether there were any. Such jobs are legitimate: one that
    /// was retried while its dependency is dead stays blocked until an operator acts.
    /// </summary>
    private bool CancelBlockedJobs()
    {
        _idleJobs ??= FindJobs(new ModelFilter()).ToDictionary(job => job.Id with { Slot = 0 }, job => job.State);
        List<(JobId Id, JobSnapshot State)> blocked = FindJobs(new ModelFilter { States = [JobState.Blocked] });
        blocked.RemoveAll(job => job.State.Reason != JobReason.Dependency);
        foreach ((JobId id, _) in blocked)
            CancelOrRetry(OperationKind.Cancel, id);
        tally.Exemptions.Count(Exemption.RetriedWithoutDependency, blocked.Count);
        return blocked.Count > 0;
    }

    /// <summary>
    /// Returns the jobs of all shards that match the filter, reading each shard from the node with the highest applied index. No
    /// virtual time passes, so the result is consistent across shards.
    /// </summary>
    private List<(JobId Id, JobSnapshot State)> FindJobs(ModelFilter filter) =>
        [.. Enumerable.Range(0, workload.Shards).SelectMany(shard => NewestStore(new ShardId((ushort)shard)).Snapshots(filter))];
}
