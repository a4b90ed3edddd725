using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>
/// What a shard knows about a job that others depend on. It outlives the job for as long as anything refers to it.
/// </summary>
/// <param name="number">The id of this record, unique within the shard.</param>
/// <param name="id">The job's id. Its storage slot is 0 for a job of the same shard.</param>
/// <param name="job">The job itself, if it belongs to the same shard and existed.</param>
public sealed class ModelDependency(ulong number, JobId id, ModelJob? job)
{
    public ulong Number => number;

    public JobId Id => id;

    public ModelJob? Job => job;

    public DependencyStatus Status { get; set; }

    public bool WasCancelled { get; set; }

    public string? Result { get; set; }

    /// <summary>How the job last failed.</summary>
    public (JobReason Reason, string? Error) Failure { get; set; }

    /// <summary>For a failed job, its <see cref="ModelJob.DependsOnRejection"/>.</summary>
    public bool DependsOnRejection { get; set; }

    /// <summary>
    /// For a dependency in another shard: the version of the latest status report received, so that older reports are ignored.
    /// </summary>
    public ulong Version { get; set; }

    /// <summary>
    /// The subscribers to status changes, in notification order: jobs of this shard by sequence number, then other shards by the
    /// id under which they subscribed. For a job, <c>Shard</c> is instead 1 if the job runs after a failure, and 0 otherwise. A
    /// job whose waits name the dependency with both policies has two links.
    /// </summary>
    public SortedSet<(bool IsRemote, ulong Dependent, int Shard)> Links { get; } = [];

    /// <summary>
    /// While subscribers are being notified of a change in this dependency's status, the last one notified so far. Null at other
    /// times.
    /// </summary>
    public (bool IsRemote, ulong Dependent, int Shard)? LastNotified { get; set; }

    public long? HeldUntil { get; set; }

    /// <summary>The number of announced enqueues in other shards whose subscriptions have not arrived.</summary>
    public int Holds { get; set; }

    /// <summary>For a dependency in another shard: the message that begins a lasting subscription.</summary>
    public ModelMessage? Subscription { get; set; }

    /// <summary>The jobs of this shard that depend on the job and still exist.</summary>
    public HashSet<ModelJob> Dependents { get; } = [];

    public bool HasSucceeded => Status == DependencyStatus.Succeeded;

    public bool IsFinal => HasSucceeded || Status == DependencyStatus.Lost;

    public bool IsInUse =>
        Dependents.Count > 0
        || Links.Count > 0
        || LastNotified is not null
        || HeldUntil is not null
        || Subscription is { IsDelivered: false };

    /// <summary>
    /// Returns the text that describes this dependency in the <c>dependencies</c> field of a job that depends on it.
    /// </summary>
    /// <param name="isSettled">Whether a later wait of that job has superseded the dependency.</param>
    public string TextFor(ModelJob dependent, bool isSettled)
    {
        ArgumentNullException.ThrowIfNull(dependent);
        bool isReleased = isSettled || (!dependent.AwaitsDependencies && !dependent.State.IsFinished());
        JobState? state =
            HasSucceeded ? JobState.Succeeded
            : Status != DependencyStatus.Pending || isReleased
                ? WasCancelled ? JobState.Cancelled
                    : JobState.Dead
            : job is { Queue.IsDeleted: false } ? job.State
            : null;
        bool isMet =
            isSettled
            || HasSucceeded
            || (
                dependent.ToleratesFailure
                && Status != DependencyStatus.Pending
                && dependent.Unmet.GetValueOrDefault(this) != DependencyStatus.Failed
            );
        return ViewText.Dependency(id.Sequence, id.Shard, state, dependent.AwaitsDependencies && !isMet, Result)
            + (state is JobState.Dead or JobState.Cancelled ? ViewText.Failure(Failure.Reason, Failure.Error) : "");
    }

    internal JobState? Attach(ModelJob job)
    {
        job.Dependencies.Add(this);
        Dependents.Add(job);
        if (!IsFinal)
            Links.Add((false, job.Sequence, job.ToleratesFailure ? 1 : 0));
        return Track(job);
    }

    /// <summary>
    /// Records the dependency's current status on a dependent job. Returns the state in which a blocked job must end if the
    /// dependency has failed, or was removed or moved without having succeeded; otherwise null.
    /// </summary>
    internal JobState? Track(ModelJob job)
    {
        bool wasUnmet = job.Unmet.Remove(this, out DependencyStatus seen);
        bool hadFailed = wasUnmet && seen == DependencyStatus.Failed;
        bool wasInterrupted = (job.Interrupted.Remove(this) || job.State == JobState.Cancelled) && wasUnmet;
        wasInterrupted |= job.WasCreatedCancelled;
        bool isTolerated = job.ToleratesFailure && !(wasInterrupted && WasCancelled);
        if (HasSucceeded || (isTolerated && Status != DependencyStatus.Pending))
            return null;
        job.Unmet.Add(this, Status);
        job.Rejections.Remove(this);
        if (Status != DependencyStatus.Pending && (Failure.Reason == JobReason.External || DependsOnRejection))
            job.Rejections.Add(this);
        if (job.ToleratesFailure && wasInterrupted)
        {
            job.Interrupted.Add(this);
            return Status == DependencyStatus.Lost ? JobState.Dead : null;
        }

        if (Status == DependencyStatus.Pending)
            return null;
        return WasCancelled && (Status == DependencyStatus.Failed || !hadFailed) ? JobState.Cancelled : JobState.Dead;
    }
}
