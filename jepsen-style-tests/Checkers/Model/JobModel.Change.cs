using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

public sealed partial class JobModel
{
    /// <summary>Updates fields of a job.</summary>
    /// <param name="ifVersion">The version that the job must have; null for any.</param>
    /// <param name="fields">The fields to update.</param>
    /// <param name="given">The new values. An omitted value is reset to the default that a new job would get.</param>
    /// <param name="key">The idempotency key.</param>
    public string Change(
        ulong sequence,
        long? ifVersion,
        ChangedFields fields,
        PlainJob given,
        (Int128 Key, Int128 Body)? key = null,
        MessageChoice messages = default
    )
    {
        Last = new ModelEffect();
        if (TryRespondFromKey(key, out string known))
            return known;
        if (IsForbidden(sequence))
            return Forbidden();
        ModelJob? job = Touch(sequence);
        if (job is null)
            return Head(ResultCode.JobNotFound);
        if (ifVersion is { } version && version != job.Version)
            return Head(ResultCode.VersionMismatch);
        bool isTimed = fields.HasFlag(ChangedFields.Schedule);
        if (job.State == JobState.Leased || job.IsInTransit || (isTimed && job.State.IsFinished()))
            return Head(ResultCode.WrongState);
        if (fields.HasFlag(ChangedFields.Payload) && StateIsFull)
            return Head(ResultCode.StateFull);
        if (ExceededQuota([job.Queue.Name]) is var (exceeded, _))
            return Head(exceeded);
        bool startsOver = fields.HasFlag(ChangedFields.Payload) && ChangesPayload(job, given);
        if (startsOver && Gates.ProtectsResumeStates && job.ResumeState is not null && !fields.HasFlag(ChangedFields.ResumeState))
        {
            Coverage.Add("changes that would have cleared a resume state");
            return Head(ResultCode.HasResumeState);
        }

        if (startsOver ? LacksChoice(job, messages) : DeletesMessages(job, messages) && job.State != JobState.Succeeded)
            return Head(ResultCode.HasMessages);

        Coverage.Add(
            "change of "
                + $"{(job.EndedBy == Expiry ? "expired " : job.WasRequeued ? "returned " : job.Retrying ? "retried " : "")}"
                + $"{job.State}{(isTimed ? " and its time" : "")}"
        );
        Coverage.AddLongJob(job, "change");
        job.Version++;
        if (startsOver)
            StartOver(job, messages, "a new payload");
        else if (DeletesMessages(job, messages))
            job.Mailbox.Clear();
        Retention.ForgetUnread(job);
        if (fields.HasFlag(ChangedFields.ResumeState))
            ChangeResumeState(job);
        if (fields.HasFlag(ChangedFields.Payload))
            ChangePayload(job, given);
        if (fields.HasFlag(ChangedFields.Tags))
            job.Spec = job.Spec with { Tags = (string[]?)job.Queue.Settings.Complete(given.Content)["tags"] };
        if (fields.HasFlag(ChangedFields.Priority))
            job.Given = job.Given with { Priority = given.Priority };
        int priority = fields.HasFlag(ChangedFields.Priority)
            ? (int)(given.Priority ?? job.Queue.Settings.Default("priority") ?? 0)
            : job.Priority;
        bool losesPosition = isTimed || (job.State == JobState.Ready && priority != job.Priority);
        if (losesPosition)
            RemoveFromLists(job);
        if (isTimed && job.Attempt == 0 && job.Waits.Count == 0)
            LeaveGroup(job);
        job.Priority = priority;
        if (isTimed)
            ChangeTime(job, RunAt(given.DelayMs, given.RunAtMs, job.Queue.Settings.Default("delayMs")));
        else if (losesPosition)
            AppendToReady(job);
        OnJobChanged(job);
        return Accept(key, Rows([job.SnapshotForResponse(withPayload: true).ToString()]));
    }

    private bool ChangesPayload(ModelJob job, PlainJob given)
    {
        bool differs = job.DiffersFrom(given, job.Spec.Type);
        if (!differs || !Gates.ProtectsResumeStates || job.PayloadKind != given.PayloadKind)
            return differs;
        if (ModelKey.Canonical(job.PayloadKind, job.Payload) != ModelKey.Canonical(job.PayloadKind, given.Payload))
            return true;
        Coverage.Add("changes that only reformatted a payload");
        return false;
    }

    private void ChangeResumeState(ModelJob job)
    {
        EndMessageWait(job);
        ClearResumeState(job, "a change");
        if (job.State.IsFinished())
            DropWaits(job, "a change");
    }

    private static void ChangePayload(ModelJob job, PlainJob given)
    {
        InvalidateExpiredToken(job);
        job.Payload = given.Payload;
        job.PayloadKind = given.PayloadKind;
        job.ContentType = ContentTypeOf(job.Queue, given);
    }

    private void ChangeTime(ModelJob job, long runAt)
    {
        job.Retrying = false;
        job.KeepsPlace &= runAt <= Now && (job.Fence != 0 || job.HasEverFinished);
        WaitUntil(job, runAt, retry: false);
        // If a worker releases an expired lease of this job later, the job's due time is restored from this field, so it must
        // hold the new time too.
        job.RunAtBeforeExpiry = runAt;
        job.DiesAt = job.StartedThisRun ? null : runAt + job.Spec.ExpireAfterMs;
    }
}
