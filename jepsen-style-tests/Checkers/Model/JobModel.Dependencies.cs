using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Checkers.Model;

/// <summary>How jobs are linked to their dependencies, within and across shards (docs/guides/workflows.md).</summary>
public sealed partial class JobModel
{
    private readonly Dictionary<ulong, ModelDependency> _dependencies = [];

    /// <summary>
    /// The jobs that the current batch or list of follow-ups has created, or found as duplicates, so far. Later jobs in the list
    /// may depend on them. A follow-up for another shard is null.
    /// </summary>
    private readonly List<ModelJob?> _earlier = [];

    /// <summary>The positions, within the current list of new jobs, of those that are referenced as dependencies.</summary>
    private HashSet<int> _referenced = [];

    /// <summary>
    /// Retains the outcomes of these jobs for <c>DependencyHoldMs</c>, because another shard is about to enqueue a job that
    /// depends on them.
    /// </summary>
    public string HoldDependencies(IReadOnlyList<ulong> sequences, bool ends = false)
    {
        ArgumentNullException.ThrowIfNull(sequences);
        Last = new ModelEffect();
        if (sequences.Any(IsForbidden))
            return Forbidden();
        var missing = new List<string>();
        for (int i = 0; i < sequences.Count; i++)
        {
            if (ends)
                EndHold(FindIncludingRemoved(sequences[i])?.AsDependency);
            else if (!IsAvailable(sequences[i]))
                missing.Add($"{i}");
            else
                HoldForOtherShard(DependencyOn(sequences[i]));
        }

        return Accept(null, Rows(missing));
    }

    /// <summary>
    /// Subscribes another shard to the status changes of jobs in this shard, because its own jobs depend on them.
    /// </summary>
    /// <param name="from">The subscribing shard.</param>
    /// <param name="jobs">The jobs, each with the id that the subscriber uses for that dependency.</param>
    /// <param name="key">The message's idempotency key.</param>
    /// <param name="mode">How long the subscriptions last, or whether they end.</param>
    public string Await(
        ShardId from,
        IReadOnlyList<(ulong Sequence, ulong Number)> jobs,
        (Int128 Key, Int128 Body)? key,
        AwaitMode mode
    )
    {
        Last = new ModelEffect();
        if (TryRespondFromKey(key, out string known, finishes: true))
            return known;
        foreach ((ulong sequence, ulong number) in jobs)
        {
            if (mode == AwaitMode.End)
            {
                EndSubscription(sequence, number, from);
                continue;
            }

            Touch(sequence);
            ModelDependency dependency = DependencyOn(sequence, acceptsRemoved: false);
            if (dependency.IsFinal)
                Hold(dependency, 0);
            else
                dependency.Links.Add((true, number, from.Value));
            dependency.Job?.Subscribers.Add((number, from));
            if (mode == AwaitMode.LastingAfterHold)
                EndHold(dependency);
            if (dependency.Status != DependencyStatus.Pending)
                Send(from);
        }

        if (key is { } given)
            Received.Add((given.Key, Now));
        Coverage.Add("jobs with dependents in another shard", jobs.Count);
        return Accept(key, "");
    }

    /// <summary>Applies another shard's report on the status of a job that this shard subscribed to.</summary>
    public string DependencyChanged(
        IReadOnlyList<ulong> numbers,
        ulong version,
        DependencyStatus status,
        bool wasCancelled,
        string? result,
        (Int128 Key, Int128 Body)? key,
        (JobReason Reason, string? Error) failure,
        bool dependsOnRejection
    )
    {
        Last = new ModelEffect();
        if (TryRespondFromKey(key, out string known, finishes: true))
            return known;
        foreach (ulong number in numbers)
        {
            if (
                _dependencies.GetValueOrDefault(number) is not { IsInUse: true, IsFinal: false, Job: null } dependency
                || version <= dependency.Version
            )
                continue;
            dependency.Version = version;
            (dependency.Failure, dependency.DependsOnRejection) = (failure, dependsOnRejection);
            Change(dependency, status, wasCancelled, result);
        }

        if (key is { } given)
            Received.Add((given.Key, Now));
        return Accept(key, "");
    }

    /// <summary>
    /// Returns an error row for each job in the batch that depends on a nonexistent job of this shard. Jobs that are duplicates
    /// under their unique key are ignored.
    /// </summary>
    private List<string> Missing(ModelQueue? queue, IReadOnlyList<PlainJob> specs)
    {
        var rows = new List<string>();
        for (int i = 0; i < specs.Count; i++)
        {
            PlainJob spec = specs[i];
            if (spec.DependsOn.Count == 0)
                continue;
            bool mayBeDuplicate = spec.OnConflict != ConflictChoice.Replace && queue is not null;
            if (mayBeDuplicate && KeyOf(queue, spec) is { } key && Holder(queue!, key) is not null)
                continue;
            if (FirstMissing(spec, earlierJobs: i) is { } missing)
                rows.Add($"{i} {ResultCode.JobNotFound} {missing.Sequence}");
        }

        return rows;
    }

    private Dependency? FirstMissing(PlainJob spec, int earlierJobs)
    {
        foreach (Dependency one in spec.DependsOn)
        {
            bool isMissing = one.Slot == 0 ? one.EarlierJob >= earlierJobs : IsOwn(one) && !IsAvailable(one.Sequence);
            if (isMissing)
                return one;
        }

        return null;
    }

    /// <summary>
    /// Returns whether a job can become a dependency: it exists, and has not moved unless it is a failed event.
    /// </summary>
    private bool IsAvailable(ulong sequence) =>
        Touch(sequence) is { MovedTo: null, HasMoved: false, IsInTransit: false } or { IsFailedEvent: true };

    private bool IsOwn(Dependency one) => one.Shard < 0 || one.Shard == Shard.Value;

    private void BeginList(IEnumerable<Dependency> dependencies) =>
        _referenced = [.. dependencies.Where(one => one.Slot == 0).Select(one => one.EarlierJob)];

    private void EndList()
    {
        _earlier.Clear();
        _referenced.Clear();
    }

    private List<JobId> Resolve(IEnumerable<Dependency> dependsOn) =>
        [
            .. dependsOn.Select(one =>
                one.Slot == 0 ? new JobId(_earlier[one.EarlierJob]!.Sequence, Shard, 0)
                : IsOwn(one) ? new JobId(one.Sequence, Shard, 0)
                : new JobId(one.Sequence, new ShardId((ushort)one.Shard), one.Slot)
            ),
        ];

    /// <summary>
    /// Adds dependencies to a job that has never waited. If one of them has already failed, returns the state in which the job
    /// must end; otherwise null.
    /// </summary>
    private JobState? Depend(ModelJob job, List<JobId> ids, bool runsAfterFailure)
    {
        if (ids.Count == 0)
            return null;
        job.RunsAfterFailure = runsAfterFailure;
        JobState? end = Depend(job, ids);
        Coverage.Add(
            end is not null ? "jobs that ended at enqueue because a dependency had failed"
            : job.AwaitsDependencies ? "jobs blocked by dependencies"
            : "jobs whose dependencies had already finished"
        );
        return end;
    }

    /// <summary>Adds dependencies with the job's current failure policy.</summary>
    private JobState? Depend(ModelJob job, List<JobId> ids)
    {
        JobState? end = null;
        foreach (JobId id in ids)
        {
            ModelDependency dependency = id.Shard == Shard ? DependencyOn(id.Sequence) : _subscriptionsOfCommand[id];
            JobState? failure = dependency.Attach(job);
            end ??= failure;
        }

        job.AwaitsDependencies = job.Unmet.Count > 0;
        if (job.AwaitsDependencies)
            job.Reason = JobReason.Dependency;
        return end;
    }

    /// <summary>
    /// Returns the record that tracks the status of a job in this shard for the jobs that depend on it, creating the record if
    /// necessary. The job may have been removed or may never have existed.
    /// </summary>
    private ModelDependency DependencyOn(ulong sequence, bool acceptsRemoved = true)
    {
        if (FindIncludingRemoved(sequence)?.AsDependency is { } shared)
            return shared;
        // The success of a removed job stays known for as long as the job holds its unique key.
        ModelJob? job =
            acceptsRemoved
            && FindIncludingRemoved(sequence) is { State: JobState.Succeeded, HoldsKey: true, Queue.IsDeleted: false } holder
                ? holder
                : Find(sequence);
        ModelDependency dependency = AddDependency(new JobId(sequence, Shard, 0), job);
        dependency.Status =
            job is null || (job.State == JobState.Cancelled && (job.HasMoved || job.MovedTo is not null)) ? DependencyStatus.Lost
            : !job.State.IsFinished() ? DependencyStatus.Pending
            : job.State == JobState.Succeeded ? DependencyStatus.Succeeded
            : DependencyStatus.Failed;
        dependency.WasCancelled = job is { State: JobState.Cancelled, IsFailedEvent: false };
        if (dependency.HasSucceeded)
            dependency.Result = job!.Result;
        if (job is { State: JobState.Dead or JobState.Cancelled })
            (dependency.Failure, dependency.DependsOnRejection) = (job.FailureFor(job.Reason), job.DependsOnRejection);
        if (job is not null)
            job.AsDependency = dependency;
        return dependency;
    }

    private ModelDependency AddDependency(JobId id, ModelJob? job)
    {
        var dependency = new ModelDependency(++_sequence, id, job);
        _dependencies.Add(dependency.Number, dependency);
        if (id.Shard != Shard)
            _subscriptions.Add(dependency);
        return dependency;
    }

    private void Hold(ModelDependency dependency, long durationMs)
    {
        if (dependency.HeldUntil >= Now + durationMs)
            return;
        if (dependency.HeldUntil is { } before)
            _timers.Remove((before, NotifyDependents, dependency.Number, HoldEnds));
        dependency.HeldUntil = Now + durationMs;
        _timers.Add((Now + durationMs, NotifyDependents, dependency.Number, HoldEnds));
    }
}
