using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.Primitives;

namespace RaftQueue.Checkers;

/// <summary>
/// Checks property P15: work that was enqueued with <c>dependsOn</c> is never leased before all its dependencies have succeeded
/// (or ended, with <c>onDependencyFailure: run</c>), whatever path it took: retry, redrive, replacement, move or dead-lettering.
/// Once the cluster is idle, every job that is blocked or has ended because of a dependency has a reason to be. The checker uses
/// requests and responses, not the model's rules for dependencies. O(n log n).
/// </summary>
public static class DependencyChecker
{
    private static readonly LogIndex End = new(long.MaxValue);

    public static void Check(RunRecord record)
    {
        ArgumentNullException.ThrowIfNull(record);
        ILookup<JobId, Edge> edges = (
            from call in record.History.Ok(OperationKind.Enqueue)
            from asked in call.Jobs
            where asked is { Created: true } or { Replaced: true }
            from one in asked.DependsOn
            select new Edge(call, asked, IdOf(call, one))
        ).ToLookup(edge => edge.Requested.Job!.Value.Key());
        foreach (IGrouping<JobId, Edge> job in edges)
        {
            foreach ((Operation lease, Grant grant) in record.GrantsByJob[job.Key])
            {
                foreach (Edge edge in job.Where(edge => edge.Requested.Created || edge.Call.Index < lease.Index))
                    CheckLease(record, edge, lease, grant);
            }
        }

        CheckCopies(record, edges);
        foreach (IReadOnlyDictionary<JobId, JobSnapshot> jobs in record.IdleJobs is { } idle ? [idle] : record.FinalJobs.Values)
        {
            foreach (IGrouping<JobId, Edge> job in edges)
                CheckIdle(record, edges, jobs, job.Key);
        }
    }

    private static void CheckLease(RunRecord record, Edge edge, Operation lease, Grant grant)
    {
        if (!edge.Requested.RunsAfterFailure)
        {
            bool mayHaveSucceeded = record
                .CallsByJob[edge.Dependency]
                .Any(call =>
                    call.Kind == OperationKind.Ack && (IsUnknown(record, call) || (call.TokenAccepted && !IsAfter(call, lease)))
                );
            Require.That(
                mayHaveSucceeded,
                $"P15: {grant} was granted in {lease}, but its dependency {edge.Dependency} had not succeeded"
            );
            return;
        }

        // Look for a lease of the dependency that was granted after the dependent job's lease. If there is one, the dependency
        // had not ended when the dependent job started, unless it was retried in between.
        Operation? later = record
            .GrantsByJob[edge.Dependency]
            .Select(pair => pair.Call)
            .FirstOrDefault(call => IsAfter(call, lease));
        bool mayHaveEnded = later is null || MayHaveBeenRetried(record, edge.Dependency, later.Index);
        Require.That(
            mayHaveEnded,
            $"P15: {grant} was granted in {lease}, but its dependency {edge.Dependency} had not ended: {later}"
        );
    }

    /// <summary>
    /// Checks that no job escapes its dependencies by being moved or dead-lettered. The resulting copy has a new id and no
    /// dependencies, so it is recognized by its payload, which is unique to one request.
    /// </summary>
    private static void CheckCopies(RunRecord record, ILookup<JobId, Edge> edges)
    {
        HashSet<string> payloads =
        [
            .. edges.SelectMany(job => job).Select(edge => edge.Requested.Payload).Where(payload => payload.Length > 0),
        ];

        // Ignore the payloads of enqueues with an unknown outcome. Such a request may have created a second job whose id no
        // response contains, which would be mistaken for a copy.
        payloads.ExceptWith(UnknownEnqueues(record).Select(asked => asked.Payload));
        foreach ((Operation lease, Grant grant) in record.History.Grants)
        {
            bool isCopy = payloads.Contains(grant.Payload) && !edges.Contains(grant.Job.Key());
            Require.That(!isCopy, $"P15: {grant} in {lease} is a copy of a job, without that job's dependencies");
        }
    }

    private static void CheckIdle(
        RunRecord record,
        ILookup<JobId, Edge> edges,
        IReadOnlyDictionary<JobId, JobSnapshot> jobs,
        JobId id
    )
    {
        if (jobs.GetValueOrDefault(id) is not { Reason: JobReason.Dependency } job)
            return;

        // An enqueue with an unknown outcome may have replaced the job through its unique key and added dependencies that the
        // checker does not know, so skip the check.
        if (UnknownEnqueues(record).Any(asked => asked.OnConflict == ConflictChoice.Replace))
            return;
        List<(Edge Edge, JobSnapshot? State)> dependencies =
        [
            .. edges[id].Select(edge => (edge, jobs.GetValueOrDefault(edge.Dependency))),
        ];
        string names = string.Join(
            ' ',
            dependencies.Select(one => $"{one.Edge.Dependency} ({one.State?.State.ToString() ?? "gone"})")
        );
        if (job.State == JobState.Blocked)
        {
            // A job may be blocked only if one of its dependencies is unfinished. The exception is a job that was itself retried,
            // which may also wait for a dead or cancelled dependency.
            bool hasReason = dependencies.Exists(one =>
                one.State is { IsFinished: false }
                || (
                    one.State is { State: not JobState.Succeeded, MovedTo: null }
                    && !one.Edge.Requested.RunsAfterFailure
                    && MayHaveBeenRetried(record, id, End)
                )
            );
            Require.That(hasReason, $"P15: job {id} still waits although all its dependencies have ended: {names}");
            return;
        }

        // A job that ended because a dependency failed is normally revived when that dependency is retried. The exceptions are a
        // job whose unique key is in use and a dependency that succeeded through an ack after its lease had expired.
        bool isLeftBehind =
            !job.HasUniqueKey
            && dependencies.TrueForAll(one =>
                one.State is { State: JobState.Succeeded } && !MayHaveBeenAckedLate(record, one.Edge.Dependency)
            );
        Require.That(
            !isLeftBehind,
            $"P15: job {id} is {job.State} because of a dependency, but all its dependencies have succeeded: {names}"
        );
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

    private static bool MayHaveBeenAckedLate(RunRecord record, JobId job) =>
        record.Truth is not { } truth || truth.GrantsByJob[job].Any(grant => grant is { HadExpired: true, EndedBy: "ack" });

    internal static JobId IdOf(Operation enqueue, Dependency one) =>
        one.Slot == 0
            ? enqueue.Jobs[one.EarlierJob].Job!.Value.Key()
            : new JobId(one.Sequence, new ShardId((ushort)one.Shard), 0);

    /// <summary>
    /// Returns whether <paramref name="call"/> definitely took effect after <paramref name="other"/>. Calls to different shards
    /// are compared by real time, because their logs have no common order.
    /// </summary>
    private static bool IsAfter(Operation call, Operation other) =>
        call.Shard == other.Shard ? call.Index > other.Index : call.InvokedNs > other.ReturnedNs;

    /// <summary>One entry of <c>dependsOn</c> in a request that created or replaced a job.</summary>
    private sealed record Edge(Operation Call, RequestedJob Requested, JobId Dependency);
}
