using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>Messages to jobs, which a released job can await.</summary>
public sealed partial class JobModel
{
    public string SendMessage(PlainMessage sent, (Int128 Key, Int128 Body)? key = null)
    {
        Last = new ModelEffect();
        if (TryRespondFromKey(key, out string known, finishes: true))
            return known;
        ModelJob? holder =
            sent.Queue is not null && Queue(sent.Queue) is { } queue
                ? Lines.RecipientOf(queue, sent.UniqueKey!, sent.Name)
                : null;
        ulong sequence = holder?.Sequence ?? sent.To.Sequence;
        if (IsForbidden(sequence))
            return Forbidden();
        if (Touch(sequence) is not { } job)
            return Head(ResultCode.JobNotFound);
        if (job.Mailbox.SentWith(sent.Key) is { } earlier)
            return Accept(key, Rows([ResultText.Sent(sequence, earlier.At.Index, isDuplicate: true)]));
        if (job.State is JobState.Succeeded or JobState.Cancelled || job.IsInTransit || job.IsExternal)
            return Head(ResultCode.WrongState);
        if (!job.Mailbox.HasRoomFor(sent.Payload))
            return Head(ResultCode.MailboxFull);
        ModelMailbox.Position position = job.Mailbox.Next(sent.Name);
        bool isAwaited = position == job.Mailbox.Awaited;
        if (!isAwaited && StateIsFull)
            return Head(ResultCode.StateFull);
        if (!isAwaited && ExceededQuota([job.Queue.Name]) is var (exceeded, _))
            return Head(exceeded);
        job.Mailbox.Messages.Add(new(position, Now, sent.Payload, sent.Key));
        Coverage.Add(isAwaited ? "messages that were awaited" : "messages that were not awaited");
        if (isAwaited)
            EndMessageWait(job);
        return Accept(key, Rows([ResultText.Sent(sequence, position.Index, isDuplicate: false)]));
    }

    /// <summary>Makes a job due if it awaits a message.</summary>
    private void EndMessageWait(ModelJob job)
    {
        if (job.Mailbox.Awaited is null)
            return;
        job.Mailbox.Awaited = null;
        if (job.State == JobState.Scheduled)
            EndBackoff(job);
        else if (job.State == JobState.Blocked)
            (job.RunAt, job.Version) = (Math.Min(job.RunAt, Now), job.Version + 1);
    }

    /// <summary>Returns whether the job must not start over, because the request makes no choice about its messages.</summary>
    private bool LacksChoice(ModelJob job, MessageChoice choice) =>
        Gates.RequiresMessageChoice && choice == MessageChoice.None && job.Mailbox.HasMessages;

    private bool DeletesMessages(ModelJob job, MessageChoice choice) =>
        Gates.RequiresMessageChoice && choice == MessageChoice.Delete && job.Mailbox.HasMessages;

    private void ApplyChoice(ModelJob job, MessageChoice choice)
    {
        if (choice == MessageChoice.Delete || !Gates.RequiresMessageChoice)
            job.Mailbox.Clear();
    }

    /// <summary>Returns whether a job's messages prevent its replacement, because they concern its present payload.</summary>
    private bool ProtectsMessages(ModelJob job, PlainJob spec) =>
        Gates.ProtectsMessagesFromReplacement && job.Mailbox.HasMessages && job.DiffersFrom(spec, job.Queue.TypeOf(spec));
}
