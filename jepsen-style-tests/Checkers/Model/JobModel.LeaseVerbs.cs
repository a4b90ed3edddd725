using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;

namespace RaftQueue.Checkers.Model;

/// <summary>Commands that present a lease token.</summary>
public sealed partial class JobModel
{
    /// <summary>
    /// The due time that a change gave the job of the current call after its lease had expired, or 0. A late call keeps it.
    /// </summary>
    private long _postponedUntil;

    private long _leaseTurn;

    public string Ack(IReadOnlyList<ModelItem> items, (Int128 Key, Int128 Body)? key = null) =>
        EndLeases(items, key, "ack", (job, item) =>
        {
            if (!item.UnlessCancelled || !job.CancelRequested || !Gates.HasYieldingAcks)
            {
                Succeed(job, "ack", item);
                return;
            }

            CancelLeased(job, "ack");
            Coverage.Add("acks that yielded to a cancellation");
        });

    public string Nack(IReadOnlyList<ModelItem> items, (Int128 Key, Int128 Body)? key = null) =>
        EndLeases(items, key, "nack", (job, item) =>
        {
            EndAttempt(job, "nack", job.CancelRequested ? AttemptOutcome.Cancelled : AttemptOutcome.Failed, item.Text);
            job.AllowsLateAck = item.AllowsAck;
            job.RunAtBeforeExpiry = job.RunAt;
            if (!EndsWithFailure(job, item.Dead))
                BackOff(job, item.DelayMs, _postponedUntil);
        });

    public string Release(IReadOnlyList<ModelItem> items, (Int128 Key, Int128 Body)? key = null) =>
        EndLeases(items, key, "release", (job, item) => ReturnToQueue(job, "release", item));

    /// <summary>Returns jobs that a node could not deliver to its client. Clients cannot send this command.</summary>
    public string Revoke(IReadOnlyList<ModelItem> items) =>
        EndLeases(items, null, "revoke", (job, item) => ReturnToQueue(job, "revoke", item));

    public string Reschedule(IReadOnlyList<ModelItem> items, (Int128 Key, Int128 Body)? key = null) =>
        EndLeases(items, key, "reschedule", (job, item) =>
        {
            if (job is { CancelRequested: false, HasDependents: false } && ModelLines.SuccessorOf(job) is not null)
            {
                Succeed(job, "reschedule", item);
                Coverage.Add("reschedules that gave way to a successor");
                return;
            }

            EndAttempt(job, "reschedule", job.CancelRequested ? AttemptOutcome.Cancelled : AttemptOutcome.Rescheduled, null);
            ClearResumeState(job, "a reschedule");
            bool hasWaited = job.Waits.Count > 0;
            DropWaits(job, "a reschedule");
            job.Mailbox.DropRead(item.FirstUnread ?? []);
            if (item.PayloadKind is { } kind && (!job.CancelRequested || item.FirstUnread is not null))
            {
                (job.Payload, job.PayloadKind, job.ContentType) = (item.Payload, kind, item.ContentType);
                job.Revision += hasWaited ? 1 : 0;
            }

            if (job.CancelRequested)
            {
                job.Version--;
                Finish(job, JobState.Cancelled, JobReason.None);
                return;
            }

            job.Queue.Succeeded++;
            Lines.Reschedule(job);
            job.Runs++;
            job.HasBegun = true;
            (job.Attempt, job.Failures, job.FailureResets) = (0, 0, 0);
            job.Progress = null;
            job.StartedThisRun = false;
            LeaveGroup(job);
            job.Priority = item.Priority ?? job.Priority;
            job.Given = job.Given with { Priority = item.Priority ?? job.Given.Priority };
            WaitUntil(job, Math.Max(RunAt(item.DelayMs, item.RunAtMs, null), _postponedUntil), retry: false);
            job.DiesAt = job.RunAt + job.Spec.ExpireAfterMs;
        });

    public string Extend(IReadOnlyList<ModelItem> items, (Int128 Key, Int128 Body)? key = null)
    {
        Last = new ModelEffect();
        if (TryRespondFromKey(key, out string known, finishes: true))
            return known;
        if (items.Any(IsForbidden))
            return Forbidden();
        var rows = new List<string>();
        foreach (ModelItem item in items)
        {
            bool live = IsLive(item, "extend", out ModelJob? job);
            Last.Statuses.Add(live ? LeaseVerbStatus.Ok : LeaseVerbStatus.LeaseLost);
            if (live)
            {
                job!.LeaseEnd = Math.Min(Now + item.LeaseMs, job.LatestEnd);
                job.Version++;
                job.Progress = job.Writes.ProgressOf(item, Gates, Coverage) ?? job.Progress;
                AppendLog(job, item, endsLease: false);
                StoreResumeState(job, item.Resume ?? job.Writes.Resolve(item.Patch, job.ResumeState, Coverage));
                OnJobChanged(job);
            }

            long? sequence = live && item.Patch is not null && Gates.HasResumePatches ? job!.ResumeSequence : null;
            ExtendRow row = live ? new(LeaseVerbStatus.Ok, job!.LeaseEnd, job.LeaseEnd - Now, job.CancelRequested) : default;
            rows.Add((row with { Status = Last.Statuses[^1], ResumeSequence = sequence }).ToString());
        }

        return Accept(key, Rows(rows), isRepeatable: true);
    }

    /// <summary>
    /// Ends leases with an ack, nack, release, revoke or reschedule. If the idempotency key is known, returns the original
    /// response and changes nothing.
    /// </summary>
    private string EndLeases(
        IReadOnlyList<ModelItem> items,
        (Int128 Key, Int128 Body)? key,
        string verb,
        Action<ModelJob, ModelItem> end
    )
    {
        Last = new ModelEffect();
        if (TryRespondFromKey(key, out string known, finishes: true))
            return known;
        if (items.Any(IsForbidden))
            return Forbidden();
        var rows = new List<string>();
        List<Deferral> deferred = [];
        foreach (ModelItem sent in items.Select(each => WithWholeState(WithoutCancelledWait(each), verb)))
        {
            ModelItem item = sent.ThenOnlyIfDead && !IsFatal(sent) ? sent with { FollowUps = [] } : sent;
            if (RejectionOf(item, verb, deferred) is { } rejection)
            {
                Last.Statuses.Add(rejection.Code.DefersItem() ? LeaseVerbStatus.Deferred : LeaseVerbStatus.Rejected);
                rows.Add($"{Last.Statuses[^1]} {rejection.Code} {rejection.Position}");
                Coverage.Add($"{(item.DependsOn.Count > 0 ? "waits" : "follow-up jobs")} rejected with {rejection.Code}");
                continue;
            }

            bool live = IsLive(item, verb, out ModelJob? job);
            bool repeat = !live && job is not null && job.Fence == item.Token.Fence && job.EndedBy == verb;
            Last.Statuses.Add(live || repeat ? LeaseVerbStatus.Ok : LeaseVerbStatus.LeaseLost);
            if (!live)
            {
                rows.Add(repeat ? "Ok" : "LeaseLost");
                continue;
            }

            HoldDependencies(item);
            AppendLog(job!, item, endsLease: true);
            StoreResumeState(job!, item.Resume);
            if (item.DependsOn.Count > 0)
            {
                rows.Add("Ok" + ReleaseAndWait(job!, item, verb));
            }
            else
            {
                end(job!, item);
                OnJobChanged(job!);
                rows.Add("Ok" + EnqueueFollowUps(item, job!).Text);
            }

            TrimAfterFinish();
        }

        return Accept(key, Rows(rows), isRepeatable: true);
    }

    /// <summary>Returns why an item with a valid token has no effect, or null if it is applied.</summary>
    /// <param name="deferred">The members of ordered batches whose items this command has deferred.</param>
    private (ResultCode Code, int Position)? RejectionOf(ModelItem item, string verb, List<Deferral> deferred)
    {
        if (item.Patch is not null)
            return (ResultCode.WrongState, LeaseVerbRow.Patch);
        bool hasLinks = item.FollowUps.Count + item.DependsOn.Count > 0;
        if ((!hasLinks && deferred.Count == 0) || !IsTokenValid(item.Token, verb, out ModelJob? job, out _))
            return null;
        foreach ((ModelJob other, long position, ResultCode code) in deferred)
        {
            if (other.Queue != job!.Queue || other.Group != job.Group || position >= job.KeptPosition)
                continue;
            Coverage.Add("outcomes deferred with an earlier one of their ordered batch");
            return (code, LeaseVerbRow.EarlierJob);
        }

        if (!hasLinks)
            return null;
        (ResultCode Code, int Position)? rejection = RejectionOfWait(job!, item)
            ?? Rejection(item.FollowUps, verb == "ack" && job!.WindowEnd is null ? job : null, job!.CancelRequested);
        if (rejection?.Code.DefersItem() == true && (job!.KeptPosition != 0 || job.HasGroupSlot) && Gates.DefersRestOfSequence)
            deferred.Add(new(job, job.KeptPosition, rejection.Value.Code));
        return rejection;
    }

    /// <param name="failure">The state in which the job must end because a job that it waits for has already failed.</param>
    private void ReturnToQueue(ModelJob job, string by, ModelItem item, JobState? failure = null)
    {
        bool hasArrived =
            item is { AwaitMessage: { } awaited, DependsOn.Count: 0 } && Gates.HasMessages && !job.Mailbox.TryAwait(awaited);
        long delayMs = hasArrived ? 0 : item.DelayMs ?? 0;
        long runAt = delayMs > 0 ? Math.Max(Now + delayMs, _postponedUntil) : job.RunAt;
        bool started = item.Started || item.DependsOn.Count > 0;
        EndAttempt(
            job,
            by,
            job.CancelRequested ? AttemptOutcome.Cancelled : AttemptOutcome.Released,
            job.CancelRequested ? null : item.Text
        );
        job.Attempt--;
        if (job is { DiesAtIfReleased: not null, CancelRequested: false })
        {
            job.HasBegun = job.StartedThisRun = started;
            job.DiesAt = started ? null : job.DiesAtIfReleased;
            Coverage.Add(started ? "releases that ended an expiry" : "releases that armed an expiry again");
        }

        if (job.CancelRequested)
        {
            job.Version--;
            Finish(job, JobState.Cancelled, JobReason.None);
        }
        else if (failure is { } state)
        {
            job.Version--;
            job.RunAt = Math.Max(runAt, Now);
            Finish(job, state, JobReason.Dependency);
        }
        else if (item.DependsOn.Count > 0)
        {
            job.Reason = job.AwaitsDependencies ? JobReason.Dependency : JobReason.None;
            KeepOrYieldSlot(job);
            WaitUntil(job, Math.Max(runAt, Now), retry: false);
        }
        else if (runAt > Now)
        {
            // A job that was leased before its due time (with pullAheadMs) and is released without a delay waits for that due
            // time again.
            if (delayMs == 0)
                Coverage.Add(
                    $"{by} before its due time{(job.HasGroupSlot && !job.BorrowsGroupSlot ? ", head of its group" : "")}"
                );
            if (delayMs == 0 && job.BorrowsGroupSlot)
                LeaveGroup(job);
            bool sleeps = job.KeptPosition != 0 || (started && delayMs > 0);
            WaitUntil(job, runAt, retry: false);
            job.IsSleeping = sleeps;
            job.IsReleasedHead = delayMs > 0 || !job.BorrowsGroupSlot;
        }
        else
        {
            Requeue(job);
            job.IsReleasedHead = true;
        }
    }

    /// <summary>
    /// Returns whether the token's lease is active. If the lease has expired but its token is still valid for this kind of call,
    /// the lease is restored first.
    /// </summary>
    private bool IsLive(ModelItem item, string verb, out ModelJob? job)
    {
        if (!IsTokenValid(item.Token, verb, out job, out bool isLate))
            return false;
        _postponedUntil = isLate && job is { State: JobState.Scheduled, Retrying: false } ? job.RunAt : 0;
        if (!isLate)
            return true;
        Coverage.Add($"late {verb} of {job!.State}");
        if (item.Resume is not null)
            Coverage.Add("resume states of a late call");
        if (item.DependsOn.Count > 0)
            Coverage.Add("waits of a late release");
        RestoreLease(job);
        if (verb == "extend")
            Resumed?.Invoke(job);
        // The lease's expiry was already counted in the queue's failure total. Undo that, so that the late nack does not count
        // the same attempt twice.
        if (verb == "nack")
            job.Queue.Failed--;
        return true;
    }

    private bool IsTokenValid(LeaseToken token, string verb, out ModelJob? job, out bool isLate)
    {
        isLate = false;
        job = Touch(token.Job.Sequence);
        if (job is null || !job.AcceptsFence(token.Fence, verb))
            return false;
        if (job.State == JobState.Leased)
            return true;
        bool allowsLateCall =
            job.State is JobState.Scheduled or JobState.Ready
            || ((job.State == JobState.Dead || job.KeptPosition != 0) && verb == "ack" && !job.IsInTransit);
        if (!allowsLateCall || !(job.EndedBy == Expiry || (job.AllowsLateAck && verb == "ack")))
            return false;
        isLate = verb != "extend" || (SlotsLeft(job.Queue) > 0 && Limits.HavePermits(job, starts: false) && job.LatestEnd > Now);
        if (!isLate)
            Coverage.Add("late extend without a free slot or time");
        return isLate;
    }

    /// <summary>
    /// Undoes the expiry of a lease because its worker has used the token late. The job's version, the queue's totals, and a
    /// unique key that was released when the job died are not restored.
    /// </summary>
    private void RestoreLease(ModelJob job)
    {
        if (job.State == JobState.Dead)
            job.UndoneEnds.Add(new(job.State, job.FinishedIn, Index, IsLateAck: true));
        Limits.Take(job.AllLimits, starts: false);
        RemoveFromLists(job);
        job.State = JobState.Leased;
        job.Reason = JobReason.None;
        job.Retrying = false;
        job.Failures--;
        job.FinishedAt = null;
        job.RunAt = job.RunAtBeforeExpiry;
        job.EndedBy = null;
        job.AllowsLateAck = false;
        job.HasBegun &= job.DiesAtIfReleased is null;
        job.LeaseTurn = ++_leaseTurn;
        ModelAttempt attempt = job.Attempts[^1];
        attempt.EndedAt = null;
        attempt.Outcome = default;
        attempt.Error = null;
    }

    /// <summary>
    /// Permanently invalidates the token of the job's expired lease, which a late worker could otherwise still use. Called when
    /// the job now represents different work or starts over.
    /// </summary>
    private static void InvalidateExpiredToken(ModelJob job)
    {
        if (job.EndedBy == Expiry)
            job.EndedBy = null;
        job.AllowsLateAck = false;
    }

    private void Succeed(ModelJob job, string by, ModelItem item)
    {
        EndAttempt(job, by, AttemptOutcome.Succeeded, null);
        job.Version--;
        job.Result = item.Text;
        List<ModelMailbox.Message> unread = job.Mailbox.Unread(job.ResumeState, Gates.KeepsSkippedMessages);
        if (unread.Count > 0 && Gates.WarnsOfUnreadMessages)
            AppendLog(job, item with { Logs = [ModelMailbox.WarningOf(unread)] }, endsLease: true);
        job.UnreadMessages = Gates.KeepsUnreadMessages ? unread.Count : 0;
        ClearResumeState(job, "an ack");
        job.Queue.Succeeded++;
        Finish(job, JobState.Succeeded, JobReason.None);
    }

    private void CancelLeased(ModelJob job, string by)
    {
        EndAttempt(job, by, AttemptOutcome.Cancelled, null);
        job.Version--;
        Finish(job, JobState.Cancelled, JobReason.None);
    }

    private void ForceCancel(ModelJob job)
    {
        job.CancelRequested = true;
        CancelLeased(job, "force");
        Coverage.Add("leases ended by force");
    }

    private void AppendLog(ModelJob job, ModelItem item, bool endsLease) =>
        job.Log = job.Log.Append(job, item.Logs, Now, endsLease, StateIsFull);
}
