using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Checkers;

/// <summary>
/// Checks property P15: work that was enqueued or released with <c>dependsOn</c> is never leased before all its dependencies have
/// succeeded (or ended, with <c>onDependencyFailure: run</c>), whatever path it took: retry, redrive, replacement, move or
/// dead-lettering. Once the cluster is idle, every job that is blocked or has ended because of a dependency has a reason to be.
/// The checker uses requests and responses, not the model's rules for dependencies. O(n log n).
/// </summary>
public static class DependencyChecker
{
    private static readonly LogIndex End = new(long.MaxValue);

    public static void Check(RunRecord record)
    {
        ArgumentNullException.ThrowIfNull(record);
        foreach (IGrouping<JobId, DependencyEdge> job in record.Edges)
        {
            foreach ((Operation lease, Grant grant) in record.GrantsByJob[job.Key])
            {
                foreach (DependencyEdge edge in job.Where(edge => edge.Precedes(lease, grant)))
                {
                    if (!edge.IsWait || !record.MayHaveDroppedWait(edge.Call, lease.Index))
                        CheckLease(record, edge, lease, grant);
                }
            }
        }

        CheckCopies(record);
        foreach (IReadOnlyDictionary<JobId, JobSnapshot> jobs in record.IdleJobs is { } idle ? [idle] : record.FinalJobs.Values)
        {
            foreach (IGrouping<JobId, DependencyEdge> job in record.Edges)
                CheckIdle(record, jobs, job.Key);
        }
    }

    private static void CheckLease(RunRecord record, DependencyEdge edge, Operation lease, Grant grant)
    {
        if (edge.Dependency is not { } dependency)
            return;
        if (!edge.RunsAfterFailure)
        {
            bool mayHaveSucceeded =
                record.SuccessesOf(dependency).Any(call => !call.IsAfter(lease))
                || record
                    .CallsByJob[dependency]
                    .Any(call => call.Kind is OperationKind.Ack or OperationKind.Complete && IsUnknown(record, call));
            Require.That(
                mayHaveSucceeded,
                $"P15: {grant} was granted in {lease}, but its dependency {dependency} had not succeeded"
            );
            return;
        }

        // Look for a lease of the dependency, or for its first completion, after the dependent job's lease. If there is one, the
        // dependency had not ended when the dependent job started, unless it was retried in between.
        Operation? later = record
            .GrantsByJob[dependency]
            .Select(pair => pair.Call)
            .Concat(record.CallsByJob[dependency].Where(call => call is { Kind: OperationKind.Complete, IsOk: true }).Take(1))
            .FirstOrDefault(call => call.IsAfter(lease));
        bool mayHaveEnded = later is null || HadEnded(record, edge, lease, grant, later);
        Require.That(
            mayHaveEnded,
            $"P15: {grant} was granted in {lease}, but its dependency {dependency} had not ended: {later}"
        );
    }

    /// <summary>
    /// Returns whether a dependency that ran again in <paramref name="later"/> had ended before a lease of its dependent. If it
    /// had already been retried, the lease is valid only if the job had started before, or had not been notified yet.
    /// </summary>
    private static bool HadEnded(RunRecord record, DependencyEdge edge, Operation lease, Grant grant, Operation later)
    {
        JobId dependency = edge.Dependency!.Value;
        if (record.Replayed(dependency)?.UndoneEnds is not { } ends)
            return record.Exemptions.Allow(Exemption.RetriedDependency, MayHaveBeenRetried(record, dependency, later.Index));
        if (dependency.Shard != edge.Job.Shard)
            return record.Exemptions.Allow(
                Exemption.RetriedDependency,
                ends.Exists(end => end.ThroughIndex <= later.Index.Value)
            );
        ends = ends.FindAll(end => end.FromIndex <= lease.Index.Value);
        if (ends.Exists(end => end.ThroughIndex >= lease.Index.Value || end.State == JobState.Succeeded))
            return true;
        bool HadStartedAfter(long index) =>
            record.Truth!.GrantsByJob[edge.Job].Any(earlier => earlier.Fence < grant.Fence && earlier.Index.Value >= index);
        return record.Exemptions.Allow(
            Exemption.RetriedDependency,
            ends.Exists(end => !(end.NotifiedIndex < lease.Index.Value) || HadStartedAfter(end.FromIndex))
        );
    }

    /// <summary>
    /// Checks that no job escapes its dependencies by being moved or dead-lettered. The resulting copy has a new id and no
    /// dependencies, so it is recognized by its payload, which is unique to one request.
    /// </summary>
    private static void CheckCopies(RunRecord record)
    {
        HashSet<string> payloads =
        [
            .. record.Edges.SelectMany(job => job).Select(edge => edge.Payload).Where(payload => payload.Length > 0),
        ];

        // Ignore the payloads of enqueues with an unknown outcome. Such a request may have created a second job whose id no
        // response contains, which would be mistaken for a copy.
        payloads.ExceptWith(UnknownEnqueues(record).Select(asked => asked.Payload));
        foreach ((Operation lease, Grant grant) in record.History.Grants)
        {
            bool isCopy = payloads.Contains(grant.Payload) && record.Edges[grant.Job.Key()].All(edge => edge.IsWait);
            Require.That(!isCopy, $"P15: {grant} in {lease} is a copy of a job, without that job's dependencies");
        }
    }

    private static void CheckIdle(RunRecord record, IReadOnlyDictionary<JobId, JobSnapshot> jobs, JobId id)
    {
        if (jobs.GetValueOrDefault(id) is not { Reason: JobReason.Dependency } job)
            return;

        // An enqueue with an unknown outcome may have replaced the job through its unique key and added dependencies that the
        // checker does not know, so skip the check.
        if (UnknownEnqueues(record).Any(asked => asked.OnConflict == ConflictChoice.Replace))
            return;
        List<DependencyEdge> edges = CurrentEdges(record, id);
        // A finished job without its waits needs a retry of its own, after which its original dependencies apply again.
        if (
            job.IsFinished
            && edges.Exists(edge =>
                edge.IsWait && (record.MayHaveClearedState(edge.Call, End) || record.MayHaveStartedOver(edge.Call, End))
            )
        )
            return;
        if (edges.Exists(edge => edge.IsWait && record.MayHaveDroppedWait(edge.Call, End)))
            edges.AddRange(record.Edges[id].Where(edge => !edge.IsWait));
        if (edges.Exists(edge => edge.Dependency is null))
            return;
        List<(DependencyEdge Edge, JobSnapshot? State)> dependencies =
        [
            .. edges.Select(edge => (edge, jobs.GetValueOrDefault(edge.Dependency!.Value))),
        ];
        string names = string.Join(
            ' ',
            dependencies.Select(one => $"{one.Edge.Dependency} ({one.State?.State.ToString() ?? "gone"})")
        );
        if (job.State == JobState.Blocked)
        {
            // A job may be blocked only if one of its dependencies is unfinished. The exception is a job that was itself retried,
            // which may also wait for a cancelled dependency and, unless it runs after failures, for a dead one.
            bool hasReason = dependencies.Exists(one =>
                one.State is { IsFinished: false }
                || (
                    one.State is { State: not JobState.Succeeded, MovedTo: null }
                    && (!one.Edge.RunsAfterFailure || one.State.State == JobState.Cancelled)
                    && MayHaveBeenRetried(record, id, End)
                )
            );
            Require.That(hasReason, $"P15: job {id} still waits although all its dependencies have ended: {names}");
            return;
        }

        // A job that ended with a dependency is revived when that is retried or acked late, unless its unique key is in use.
        bool isLeftBehind = dependencies.TrueForAll(one => one.State is { State: JobState.Succeeded });
        Require.That(
            !isLeftBehind || record.Exemptions.Allow(Exemption.UniqueKeyOfDependent, job.HasUniqueKey && MayShareKey(record, id)),
            $"P15: job {id} is {job.State} because of a dependency, but all its dependencies have succeeded: {names}"
        );
    }

    /// <summary>Returns whether another job of the queue has had the job's unique key, or the log is unknown.</summary>
    private static bool MayShareKey(RunRecord record, JobId id) =>
        record.Truth?.Shards[id.Shard.Value] is not { } shard
        || shard.Find(id) is not { } job
        || shard.Jobs.Any(other => other != job && other.Queue == job.Queue && other.Key == job.Key);

    /// <summary>
    /// Returns the dependencies that can block the job at the end. A wait supersedes all earlier ones, until a reschedule drops
    /// it.
    /// </summary>
    private static List<DependencyEdge> CurrentEdges(RunRecord record, JobId job)
    {
        Operation? last = record
            .EndingsByJob[job]
            .LastOrDefault(call =>
                (call.DependsOn.Count > 0 && !record.IsCancelledWait(call)) || call.Kind == OperationKind.Reschedule
            );
        bool IsCurrent(DependencyEdge edge) =>
            last is { Kind: OperationKind.Release }
                ? !edge.IsOriginal && edge.Call.Place.CompareTo(last.Place) >= 0
                : !edge.IsWait;
        return [.. record.Edges[job].Where(IsCurrent)];
    }

    /// <summary>
    /// Returns whether it is unknown if the call took effect. This is never the case if the log is known, because a call that is
    /// missing from the log had no effect.
    /// </summary>
    private static bool IsUnknown(RunRecord record, Operation call) => record.Truth is null && call.IsOpen;

    private static IEnumerable<RequestedJob> UnknownEnqueues(RunRecord record) =>
        record.History.Operations.Where(call => IsUnknown(record, call)).SelectMany(call => call.Jobs);

    private static bool MayHaveBeenRetried(RunRecord record, JobId job, LogIndex through) =>
        record.MayHaveBeenRevived(job, JobState.Dead, LogIndex.Zero, through);
}
