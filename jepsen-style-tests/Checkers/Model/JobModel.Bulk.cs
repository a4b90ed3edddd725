using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>
/// The reference model's bulk operations. The model selects all of an operation's jobs when the operation is accepted. It then
/// processes each job in the log entry in which the real store reports having processed it (see <see cref="End"/>).
/// <see cref="BulkChecker"/> checks that the store processes the jobs in order and quickly enough.
/// </summary>
public sealed partial class JobModel
{
    /// <summary>Starts a bulk change on the jobs that match a filter.</summary>
    /// <param name="key">The idempotency key.</param>
    /// <param name="to">The target queue of a move; null for other actions.</param>
    public string Bulk(BulkAction action, ModelFilter filter, (Int128 Key, Int128 Body)? key = null, string? to = null)
    {
        Last = new ModelEffect();
        if (TryRespondFromKey(key, out string known, finishes: true))
            return known;
        ModelQueue? queue = filter.Queue is null ? null : Queue(filter.Queue);
        if (filter.Queue is not null && queue is null)
            return Head(ResultCode.QueueNotFound);
        if (OperationsAreFull)
            return Head(ResultCode.OperationsFull);
        if (to is not null && ExceededQuota([to], anyShard: true) is var (exceeded, _))
            return Head(exceeded);
        return Accept(key, Rows([ResultText.Accepted(Begin(CommandType.Bulk, action, queue, filter, to).Number)]));
    }

    /// <summary>Stops a running move, which then skips its remaining jobs.</summary>
    public string StopMove(ulong number, (Int128 Key, Int128 Body)? key = null)
    {
        Last = new ModelEffect();
        if (TryRespondFromKey(key, out string known, finishes: true))
            return known;
        if (Operation(number) is not { DoneAt: null, Action: BulkAction.Move or BulkAction.MoveBack } move)
            return Head(ResultCode.WrongState);
        if (IsForbidden(move.Filter.Queue ?? ""))
            return Forbidden();
        move.IsStopped = true;
        return Accept(key, "");
    }

    /// <summary>Returns whether the bulk operation would select the job if the job were in the given state.</summary>
    private static bool Matches(ModelOperation operation, ModelJob job, JobState state) =>
        job.Sequence <= operation.Through
        && (operation.Queue ?? job.Queue) == job.Queue
        && (operation.IsPurge ? state != JobState.Leased : AppliesTo(operation.Action, job, state))
        && operation.Filter.MatchesSummary(job, state)
        && operation.Filter.MatchesDetails(job);

    /// <summary>Applies the operation to a job that the real store reports having processed in this entry.</summary>
    private void Process(ModelOperation operation, ModelJob job)
    {
        operation.Processed.Add((job.Sequence, Index));
        if (SettleClaims(job) && operation.Pending.Remove(job.Sequence))
            Change(operation, job);
    }

    private void Change(ModelOperation operation, ModelJob job)
    {
        string label = $"{operation.Action} of {job.State}{(job.TouchedAt > operation.AcceptedAt ? ", changed since" : "")}";
        bool changed = TryChange(operation, job);
        if (changed)
            operation.ChangedJobs.Add(job);
        else
            operation.Skipped++;
        if (operation.Type == CommandType.Bulk)
            Coverage.Add(changed ? label : $"{label}, skipped");
        TrimAfterFinish();
    }

    /// <summary>
    /// Returns the oldest running purge or bulk cancel that has selected the job but not processed it yet, or null. Such an
    /// operation is said to claim the job.
    /// </summary>
    private ModelOperation? ClaimOn(ModelJob job) =>
        job.IsRemoved
            ? null
            : _running.Find(operation =>
                (operation.IsPurge || operation.Action == BulkAction.Cancel) && operation.Pending.Contains(job.Sequence)
            );

    private bool IsClaimed(ModelJob job) => job.Queue.IsDeleted || ClaimOn(job) is not null;

    /// <summary>
    /// Applies the purges and bulk cancels that have selected the job but not processed it yet, because they must take effect
    /// before anything else happens to the job. Returns false if the job no longer exists.
    /// </summary>
    private bool SettleClaims(ModelJob job)
    {
        if (job.Queue.IsDeleted && !job.IsRemoved)
            Delete(job);
        while (ClaimOn(job) is { } operation)
        {
            operation.Pending.Remove(job.Sequence);
            Change(operation, job);
        }

        return !job.IsRemoved;
    }

    /// <summary>
    /// Returns whether an action applies to a job in a state: cancel to unfinished jobs and those that a dependency cancelled,
    /// retry to dead and cancelled jobs, delete to finished jobs, and move to jobs that are not leased, succeeded or cancelled.
    /// </summary>
    private static bool AppliesTo(BulkAction action, ModelJob job, JobState state) =>
        action switch
        {
            BulkAction.Cancel when state == JobState.Cancelled => job.EndedByDependency,
            BulkAction.Cancel => state is JobState.Scheduled or JobState.Blocked or JobState.Ready or JobState.Leased,
            BulkAction.Retry => state is JobState.Dead or JobState.Cancelled,
            BulkAction.Move or BulkAction.MoveBack => state
                is JobState.Scheduled
                    or JobState.Blocked
                    or JobState.Ready
                    or JobState.Dead,
            _ => state is JobState.Succeeded or JobState.Dead or JobState.Cancelled,
        };

    private bool TryChange(ModelOperation operation, ModelJob job)
    {
        if (operation.Action == BulkAction.Cancel)
            return AppliesTo(BulkAction.Cancel, job, job.State) && TryCancel(job);
        if (
            operation.Action != BulkAction.Delete
            && job is { State: JobState.Dead or JobState.Cancelled, Reason: JobReason.External }
        )
        {
            Coverage.Add("rejections that a bulk operation skipped");
            return false;
        }

        if (operation.Action is BulkAction.Move or BulkAction.MoveBack)
            return AppliesTo(BulkAction.Move, job, job.State) && TryMove(operation, job);
        if (!operation.IsPurge && !Matches(operation, job, job.State))
            return false;
        if (operation.Action == BulkAction.Retry)
        {
            bool isOverruled = _running.Exists(cancel => Overrules(cancel, operation) && Matches(cancel, job, JobState.Ready));
            if (job.DependsOnRejection)
                Coverage.Add("dependents of rejections that a bulk retry skipped");
            return !isOverruled && !job.DependsOnRejection && MakeReadyAgain(job) == ResultCode.Ok;
        }

        Delete(job);
        return true;
    }

    /// <summary>
    /// Cancels a job, requests cancellation if it is leased, or confirms a cancellation that a dependency caused. Returns false
    /// if cancellation had already been requested.
    /// </summary>
    private bool TryCancel(ModelJob job)
    {
        if (job.State == JobState.Cancelled)
        {
            if (!job.EndedByDependency)
                return false;
            (job.Reason, job.Version) = (JobReason.None, job.Version + 1);
            return true;
        }

        if (job.State != JobState.Leased)
        {
            Finish(job, JobState.Cancelled, JobReason.None);
            return true;
        }

        if (job.CancelRequested)
            return false;
        job.Version++;
        job.CancelRequested = true;
        OnJobChanged(job);
        return true;
    }
}
