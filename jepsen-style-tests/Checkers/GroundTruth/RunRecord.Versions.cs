using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Checkers;

/// <summary>The part of the record that concerns jobs which replace each other.</summary>
public sealed partial class RunRecord
{
    /// <summary>Returns the rules by which a call was applied, or the newest if the log is not known.</summary>
    internal VersionGates GatesAt(Operation call) =>
        Truth?.Shards[call.Shard.Value].GatesAt(call.Index) ?? new VersionGates(ClusterVersions.Newest);

    /// <summary>Returns whether the request is for a job that must run after all earlier jobs with its key.</summary>
    internal bool IsVersion(Operation call, RequestedJob asked) =>
        asked is { IsInLine: true, OnConflict: ConflictChoice.Replace, IsDead: false } && GatesAt(call).RunsLatestVersionLast;

    /// <summary>Returns whether a reschedule ended its job, because a later version is the job's next run.</summary>
    internal bool YieldsToSuccessor(Operation call) =>
        call is { Kind: OperationKind.Reschedule, Job: { } job }
        && Truth?.Shards[job.Shard.Value].FinalReschedules.Contains(call.Fence) == true;

    /// <summary>
    /// Returns whether a job may start at the place of its enqueue instead of that of its due time, as a retried dead job and the
    /// successor of a running job do.
    /// </summary>
    internal bool MayKeepItsPlace(JobId job, Operation lease) =>
        EnqueuesByJob[job].Any(pair => pair.Requested.Created && IsVersion(pair.Call, pair.Requested))
        || (GatesAt(lease).ReturnsRetriesToPlace && MayHaveBeenRevived(job, JobState.Dead, LogIndex.Zero, lease.Index));
}
