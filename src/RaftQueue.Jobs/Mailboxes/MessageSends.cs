using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>Applies a <see cref="SendMessageCommand"/>, and wakes the job if it awaits that message.</summary>
internal sealed class MessageSends(ShardState state, KeyLines lines, JobLifecycle lifecycle, CurrentJobs current)
    : JobStorePart(state)
{
    /// <summary>An estimate of what a message takes up beside its name and payload.</summary>
    private const int OverheadBytes = 64;

    private readonly Mailboxes _mailboxes = state.Mailboxes;

    public ResultCode Apply(ReadOnlySpan<byte> body)
    {
        if (!SendMessageCommand.TryRead(body, out SendMessageCommand command))
            return ResultCode.InvalidCommand;
        (long slot, ulong sequence) = RecipientOf(command);
        if (_state.Caller.IsForbiddenJob(slot, sequence))
            return ResultCode.Forbidden;
        if (!current.TryTouch(slot, sequence, out JobRecord job, out QueueState queue))
            return ResultCode.JobNotFound;
        Mailbox mailbox = _mailboxes.Find(job) ?? new Mailbox();
        ulong keyHash = command.Key.IsEmpty ? 0 : _mailboxes.HashOf(command.Key);
        // A sender that repeats a message must see a success, even if the first copy has made the job finish.
        if (keyHash != 0 && mailbox.FindKey(keyHash) is { } earlier)
            return Respond(new SentMessageRow(sequence, slot, earlier, IsDuplicate: true));
        // No handler would read the message. A dead job may be retried, unless its dead letter is on the way to another shard.
        if (job.State is JobState.Succeeded or JobState.Cancelled || job.IsMoveInFlight || _jobs.Rare(job).IsExternal)
            return ResultCode.WrongState;

        int index = mailbox.CountOf(_mailboxes.HashOf(command.Name));
        bool isAwaited = mailbox.Awaited is { } awaited && awaited.Index == index && command.Name.SequenceEqual(awaited.Name);
        if (Admit(queue, mailbox, command, isAwaited) is not ResultCode.Ok and var rejection)
            return rejection;
        var message = new MessageView
        {
            Index = index,
            Name = command.Name,
            SentAtMs = _entry.Now,
            Payload = command.Payload,
        };
        _mailboxes.Append(job, mailbox, message, keyHash);
        if (isAwaited)
            lifecycle.EndMessageWait(queue, slot, ref job);
        return Respond(new SentMessageRow(sequence, slot, index, IsDuplicate: false));
    }

    private (long Slot, ulong Sequence) RecipientOf(scoped in SendMessageCommand command)
    {
        if (
            command.Queue.IsEmpty
            || _queues.Find(command.Queue) is not { } queue
            || current.FindHolder(queue, new JobKey(command.UniqueKey)) is not (not 0 and long slot)
        )
            return (command.Slot, command.Sequence);
        // Jobs of different types can share a derived key.
        foreach (long other in _keys.Holders(queue.Page.Value, command.UniqueKey))
        {
            if (_mailboxes.Find(_jobs.Load(other))?.Awaited is { } awaited && command.Name.SequenceEqual(awaited.Name))
            {
                slot = other;
                break;
            }
        }

        // The job that is running may need the message to finish, and its successor waits for that.
        JobRecord holder = _jobs.Load(slot);
        return holder.AwaitsPredecessor && lines.PredecessorOf(holder) is { } running
            ? (running.Slot, running.Sequence)
            : (slot, holder.Sequence);
    }

    private ResultCode Admit(QueueState queue, Mailbox mailbox, scoped in SendMessageCommand command, bool isAwaited)
    {
        long payloadBytes = mailbox.Entries.Sum(entry => entry.PayloadBytes) + command.Payload.Length;
        if (mailbox.Entries.Count >= JobLimits.MaxMessages || payloadBytes > JobLimits.MaxMailboxBytes)
            return ResultCode.MailboxFull;
        // Space becomes free only when jobs finish, which a waiting job cannot do without its message.
        if (isAwaited)
            return ResultCode.Ok;
        return _state.IsFull
            ? ResultCode.StateFull
            : _state.Admission.Check(queue.Name, OverheadBytes + command.Name.Length + command.Payload.Length);
    }

    private ResultCode Respond(in SentMessageRow row)
    {
        _entry.MixOutcome(row.Sequence ^ (ulong)row.Index);
        if (_entry.NeedsResult)
            row.Write(new MessagePackWriter(_entry.Reply));
        return ResultCode.Ok;
    }
}
