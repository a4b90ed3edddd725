using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Checkers;

/// <summary>How the calls connect jobs: follow-ups, copies, dependencies and waits.</summary>
public sealed partial class RunRecord
{
    private readonly Dictionary<JobId, bool> _followsDependency = [];

    /// <summary>The follow-up jobs and copies in the log, by id. Empty if the log is not known.</summary>
    public IReadOnlyDictionary<JobId, CreatedJob> Created
    {
        get => field ??= (Truth?.Shards ?? []).SelectMany(shard => shard.Created).ToDictionary(job => job.Id);
        init;
    }

    /// <summary>The ids of the follow-up jobs in the log, by their parent and payload.</summary>
    internal ILookup<(JobId Parent, string Payload), JobId> FollowUpsByPayload =>
        field ??= Created
            .Values.Where(job => job.Parent is not null)
            .ToLookup(job => (job.Parent!.Value, job.Payload), job => job.Id);

    /// <summary>
    /// The calls that ended a lease, by job, in log order. Later calls on the same lease are omitted, because they report success
    /// without any effect.
    /// </summary>
    internal ILookup<JobId, Operation> EndingsByJob =>
        field ??= CallsByJob
            .SelectMany(calls =>
                calls
                    .Where(call => call is { TokenAccepted: true, Replayed: false, Kind: not OperationKind.Extend })
                    .DistinctBy(call => call.Fence)
            )
            .ToLookup(call => call.Job!.Value.Key());

    /// <summary>The dependencies that accepted requests set, by the job that waits.</summary>
    internal ILookup<JobId, DependencyEdge> Edges =>
        field ??= History
            .Ok(OperationKind.Enqueue)
            .SelectMany(EdgesOfEnqueue)
            .Concat(EndingsByJob.SelectMany(calls => calls).Where(call => !IsCancelledWait(call)).SelectMany(EdgesOfEnding))
            .ToLookup(edge => edge.Job);

    /// <summary>
    /// Returns the id of one of a call's follow-up jobs, from the response or else from the log. Returns null if neither has it.
    /// </summary>
    private JobId? FollowUpOf(Operation call, int position) =>
        call.FollowUpIds.ElementAtOrDefault(position)?.Key() ?? CreatedBy(call, position);

    /// <summary>Returns the job that the log created for one of a call's follow-ups, or null for a duplicate.</summary>
    internal JobId? CreatedBy(Operation call, int position) =>
        FollowUpsByPayload[(call.Job!.Value.Key(), call.FollowUps[position].PayloadText)].Cast<JobId?>().FirstOrDefault();

    /// <summary>
    /// Returns the calls that made the job succeed, in log order: acks, reschedules that yielded to a successor, or for an
    /// external job the completions without an error.
    /// </summary>
    internal IEnumerable<Operation> SuccessesOf(JobId job) =>
        EndingsByJob[job]
            .Where(call => call.Kind == OperationKind.Ack || YieldsToSuccessor(call))
            .Concat(CallsByJob[job].Where(call => call is { Kind: OperationKind.Complete, IsOk: true, Error: null }));

    /// <summary>Returns the job as the replay of the log left it, or null if the log is not known.</summary>
    internal Model.ModelJob? Replayed(JobId job) => Truth?.Shards[job.Shard.Value].Replayed(job);

    /// <summary>Returns whether an ack may have turned the job into a succeeded one after it had died.</summary>
    internal bool MayHaveBeenAckedLate(JobId job) =>
        Replayed(job)?.UndoneEnds.Exists(end => end.IsLateAck)
        ?? CallsByJob[job].Any(call => call.Kind == OperationKind.Ack && !IsWithinLease(job, call));

    private bool IsWithinLease(JobId job, Operation call) =>
        !call.IsOpen
        && GrantsByJob[job]
            .Any(pair =>
                pair.Grant.Fence == call.Fence && call.ReturnedNs - pair.Call.InvokedNs < pair.Grant.LeaseMs * SlowestClock * 1e6
            );

    /// <summary>Returns whether the call is a waiting release that only ended a job whose cancellation was requested.</summary>
    internal bool IsCancelledWait(Operation call) =>
        call is { DependsOn.Count: > 0, Job: { } job }
        && (
            Replayed(job)?.CancelledWaits.Contains(call.Fence)
            ?? CallsByJob[job.Key()]
                .Any(other => other is { Kind: OperationKind.Cancel, IsOk: true } && other.Index <= call.Index)
        );

    /// <summary>Returns the log indexes at which a replacement or a change gave the job a different payload.</summary>
    internal IEnumerable<long> NewPayloadsOf(JobId job) =>
        Replayed(job)?.StartedOverAt
        ?? EnqueuesByJob[job]
            .Where(pair => pair.Requested.Replaced == true)
            .Select(pair => pair.Call)
            .Concat(CallsByJob[job].Where(call => call is { Kind: OperationKind.Change, IsOk: true, NewPayload: not null }))
            .Where(call => !call.Replayed)
            .Select(call => call.Index.Value);

    /// <summary>
    /// Returns whether the wait of a release may have been dropped by the given log index, because the job got a different
    /// payload, or because its resume state was cleared and it was retried.
    /// </summary>
    internal bool MayHaveDroppedWait(Operation release, LogIndex through) =>
        MayHaveStartedOver(release, through)
        || (
            MayHaveClearedState(release, through)
            && MayHaveBeenRevived(release.Job!.Value.Key(), JobState.Dead, release.Index, through)
        );

    internal bool MayHaveStartedOver(Operation release, LogIndex through) =>
        NewPayloadsOf(release.Job!.Value.Key()).Any(index => index >= release.Index.Value && index <= through.Value);

    internal bool MayHaveClearedState(Operation release, LogIndex through) =>
        CallsByJob[release.Job!.Value.Key()]
            .Any(call =>
                call is { Kind: OperationKind.Change, Resume: not null }
                && ((Truth is null && call.IsOpen) || (call.IsOk && call.Index >= release.Index && call.Index <= through))
            );

    /// <summary>Returns whether a call on the job has an unknown outcome that the log cannot resolve.</summary>
    internal bool HasUnknownCalls(JobId job) => Truth is null && CallsByJob[job].Any(call => call.IsOpen);

    /// <summary>
    /// Returns whether an earlier request for the same queue may have been granted a lease that no client received. This is never
    /// the case if the log is known, because the log shows such leases.
    /// </summary>
    internal bool MayHaveLostLease(Operation lease) =>
        Truth is null
        && History.Operations.Any(call =>
            call is { Kind: OperationKind.Lease, IsOpen: true } && call.Queue == lease.Queue && call.InvokedNs < lease.ReturnedNs
        );

    private static IEnumerable<DependencyEdge> EdgesOfEnqueue(Operation call) =>
        from asked in call.Jobs
        where asked is { Created: true } or { Replaced: true }
        from one in asked.DependsOn
        let dependency = one.Slot == 0 ? call.Jobs[one.EarlierJob].Job!.Value.Key() : IdOf(one)
        select new DependencyEdge(asked.Job!.Value.Key(), dependency, asked.RunsAfterFailure, call)
        {
            IsOriginal = asked.Created,
            Payload = asked.Payload,
        };

    private IEnumerable<DependencyEdge> EdgesOfEnding(Operation call)
    {
        JobId? Resolve(Dependency one) => one.Slot == 0 ? FollowUpOf(call, one.EarlierJob) : IdOf(one);
        foreach (Dependency one in call.DependsOn)
            yield return new DependencyEdge(call.Job!.Value.Key(), Resolve(one), call.RunsAfterFailure, call);
        for (int i = 0; i < call.FollowUps.Count; i++)
        {
            Model.PlainJob asked = call.FollowUps[i].Job;
            if (asked.DependsOn.Count == 0 || CreatedBy(call, i) is not { } job)
                continue;
            foreach (Dependency one in asked.DependsOn)
            {
                yield return new DependencyEdge(job, Resolve(one), asked.RunsAfterFailure, call)
                {
                    IsOriginal = true,
                    Payload = call.FollowUps[i].PayloadText,
                };
            }
        }
    }

    private static JobId IdOf(Dependency one) => new(one.Sequence, new ShardId((ushort)one.Shard), 0);

    /// <summary>
    /// Returns whether the job may have been revived because a dependency was retried or acked late. Any such call counts,
    /// whenever it happened, because a dependency may be in another shard whose log indexes are not comparable with the job's.
    /// </summary>
    private bool MayFollowRetriedDependency(JobId job)
    {
        if (_followsDependency.TryGetValue(job, out bool follows))
            return follows;
        _followsDependency[job] = false;
        return _followsDependency[job] = Edges[job]
            .Any(edge =>
                edge.Dependency is not { } dependency
                || MayHaveBeenAckedLate(dependency)
                || MayHaveBeenRevived(dependency, JobState.Dead, LogIndex.Zero, new LogIndex(long.MaxValue))
            );
    }
}
