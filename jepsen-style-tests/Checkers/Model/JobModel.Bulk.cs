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
        filter = filter.KnownTo(Gates);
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
        SkipReason? skipped = TryChange(operation, job);
        if (skipped is null)
            operation.ChangedJobs.Add(job);
        else
            operation.Skipped++;
        if (skipped is { } reason && Gates.CountsSkipReasons)
            operation.SkippedBy[reason] = operation.SkippedBy.GetValueOrDefault(reason) + 1;
        if (operation.Type == CommandType.Bulk)
            Coverage.Add(skipped is null ? label : $"{label}, skipped");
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
    internal bool SettleClaims(ModelJob job)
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

    private SkipReason? TryChange(ModelOperation operation, ModelJob job)
    {
        if (operation.Action == BulkAction.Cancel && !operation.AppliesTo(job, job.State))
            return SkipReason.NoLongerMatches;
        if (operation.Action == BulkAction.Cancel)
            return TryCancel(job) ? null : SkipReason.AlreadyCancelling;
        if (operation.ProtectionOf(job) is { } protection)
        {
            Coverage.Add(ModelSkips.LabelOf(protection));
            return protection;
        }

        if (operation.Action is BulkAction.Move or BulkAction.MoveBack)
            return operation.AppliesTo(job, job.State) ? TryMove(operation, job) : SkipReason.NoLongerMatches;
        if (!operation.IsPurge && !operation.Matches(job, job.State))
            return SkipReason.NoLongerMatches;
        if (operation.Action == BulkAction.Retry)
        {
            bool isOverruled = _running.Exists(cancel => Overrules(cancel, operation) && cancel.Matches(job, JobState.Ready));
            return isOverruled ? SkipReason.CancelledLater : ModelSkips.OfRetry(job, MakeReadyAgain(job));
        }

        if (operation.Action == BulkAction.RetryNow)
            EndBackoff(job);
        else
            Delete(job);
        return null;
    }

    private void EndBackoff(ModelJob job)
    {
        RemoveFromLists(job);
        job.Retrying = false;
        job.Version++;
        WaitUntil(job, Math.Min(job.RunAt, Now), retry: false);
        OnJobChanged(job);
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

        if (job.HoldsGroup)
        {
            InvalidateExpiredToken(job);
            job.Reason = JobReason.None;
            RetainAs(job, JobState.Cancelled, Retention.TimeAfterAttention(job), movedTo: null);
            _finishedIn = job.Queue;
            Coverage.Add("held groups that a cancel released");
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
