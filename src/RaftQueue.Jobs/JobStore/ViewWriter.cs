using RaftQueue.Jobs.Structures;
using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>Encodes jobs and queues in the format that <see cref="JobView"/> and <see cref="QueueView"/> read.</summary>
internal sealed class ViewWriter(ShardState state, LimitedJobs limited, KeyLines lines) : JobStorePart(state)
{
    private readonly ScratchBuffer _payload = new();

    public DependencyViews Dependencies { get; } = new(state);

    public void TrimBuffers() => _payload.Trim();

    /// <summary>
    /// Writes the selected <paramref name="parts"/> of a job. A payload or result longer than <paramref name="maxBytes"/> is
    /// omitted.
    /// </summary>
    public void WriteJob(in MessagePackWriter writer, long slot, in JobRecord job, JobParts parts, int maxBytes = int.MaxValue)
    {
        RareFields rare = _jobs.Rare(job);
        _jobs.Run.Load(job.Run);
        if (rare.MovedTo.Id.Sequence == 0)
            rare.MovedTo = default; // the move to another shard is still in flight
        ReadOnlySpan<byte> heldBackBy = job.State == JobState.Ready ? limited.HeldBackBy(job) : default;
        bool depends =
            parts.HasFlag(JobParts.Dependencies) && (!rare.DependsOn.IsEmpty || _state.Dependencies.HasDependents(job.Sequence));
        RecordWriter record = writer.WriteRecordHeader(JobView.RequiredFields);
        writer.WriteUInt64(job.Sequence);
        writer.WriteInt64(slot);
        writer.WriteString(_queues.At(job.Queue).Name);
        JobContent.Write(writer, rare.Content, withLists: parts.HasFlag(JobParts.TagsAndHeaders));
        writer.WriteInt64((byte)job.State);
        writer.WriteInt64((byte)ReasonOf(job, isHeldBack: !heldBackBy.IsEmpty));
        writer.WriteInt64(job.Priority);
        writer.WriteInt64(job.Attempt);
        writer.WriteInt64(job.MaxAttempts);
        writer.WriteInt64(job.Runs);
        writer.WriteInt64(_state.VersionOf(job));
        writer.WriteInt64(job.CreatedAt);
        writer.WriteInt64(job.RunAt);
        writer.WriteInt64OrNil(_jobs.Run.StartedAt == 0 ? null : _jobs.Run.StartedAt);
        writer.WriteInt64OrNil(_jobs.Run.FinishedAt == 0 ? null : _jobs.Run.FinishedAt);
        writer.WriteStringOrNil(rare.UniqueKey);
        WritePayload(writer, job, parts, maxBytes);
        writer.WriteStringOrNil(rare.ContentType);
        WriteRun(writer, job, parts, maxBytes);
        writer.WriteStringOrNil(rare.Schedule);
        writer.WriteInt64OrNil(rare.Schedule.IsEmpty ? null : rare.ScheduledForMs);
        if (record.BeginOptional(!rare.Origin.IsNone))
            rare.Origin.Write(writer);
        if (record.BeginOptional(!rare.MovedTo.IsNone))
            rare.MovedTo.Write(writer);
        if (record.BeginOptional(!rare.Group.IsEmpty))
            writer.WriteString(rare.Group);
        if (record.BeginOptional(depends))
            Dependencies.WriteAll(writer, job, new StoredDependencies(rare.DependsOn), maxBytes);
        if (record.BeginOptional(depends))
            Dependencies.WriteDependents(writer, job);
        if (record.BeginOptional(!rare.Limits.IsEmpty))
            writer.WriteRaw(rare.Limits);
        if (record.BeginOptional(!heldBackBy.IsEmpty))
            writer.WriteString(heldBackBy);
        if (record.BeginOptional(rare.Owner != 0))
            writer.WriteUInt64(rare.Owner);
        JobIdEncoding.WriteOptional(ref record, writer, rare.Parent);
        BlobRef resumeState = parts.HasFlag(JobParts.ResumeState) ? _jobs.Run.ResumeState : default;
        if (record.BeginOptional(!resumeState.IsNone && resumeState.Length <= maxBytes))
            writer.WriteBinary(_jobs.ReadBlob(resumeState));
        if (record.BeginOptional(rare.IsExternal))
            writer.WriteBool(true);
        if (record.BeginOptional(job.AwaitsEvent && job.Has(JobFlags.Expires)))
            writer.WriteInt64(job.Time);
        if (record.BeginOptional(rare.Revision != 0))
            writer.WriteInt64(rare.Revision);
        if (record.BeginOptional(!rare.CompletedBy.IsEmpty))
            writer.WriteString(rare.CompletedBy);
        if (record.BeginOptional(_jobs.Run.Failures(job) != 0))
            writer.WriteInt64(_jobs.Run.Failures(job));
        WriteWaits(ref record, writer, job);
    }

    private void WriteWaits(scoped ref RecordWriter record, in MessagePackWriter writer, in JobRecord job)
    {
        MessagePosition? awaited = job.WaitsToRun ? _state.Mailboxes.Find(job)?.Awaited : null;
        if (record.BeginOptional(awaited is not null))
            awaited!.Write(writer);
        JobIdEncoding.WriteOptional(ref record, writer, job.AwaitsPredecessor ? lines.PredecessorOf(job) : null);
        if (record.BeginOptional(job.HoldsGroup))
            writer.WriteBool(true);
        if (record.BeginOptional(job.HasUnreadMessages))
            writer.WriteInt64(_state.Mailboxes.Find(job)!.UnreadCount);
    }

    /// <summary>
    /// Captures a job that has just finished for clients that are waiting for it, because the job may be removed before the entry
    /// is fully applied. Once an entry has captured too many bytes, further jobs are skipped, and their waiters read the job from
    /// the store if it is still retained.
    /// </summary>
    public void CaptureAwaited(long slot, in JobRecord job)
    {
        var id = new JobId(job.Sequence, _state.Shard, slot);
        if (_entry.Output.IsAwaited?.Invoke(id) != true || _entry.Output.AwaitedBytes > ApplyOutput.MaxAwaitedBytes)
            return;
        using var shown = new PooledBuffer();
        WriteJob(new MessagePackWriter(shown), slot, job, JobParts.All);
        _entry.Output.AwaitedBytes += shown.Length;
        _entry.Output.Awaited[id] = shown.WrittenSpan.ToArray();
    }

    private static JobReason ReasonOf(in JobRecord job, bool isHeldBack) =>
        job.AwaitsDependencies ? JobReason.Dependency
        : job.AwaitsPredecessor ? JobReason.Predecessor
        : isHeldBack ? JobReason.Limit
        : job.Reason;

    private void WritePayload(in MessagePackWriter writer, in JobRecord job, JobParts parts, int maxBytes)
    {
        writer.WriteInt64((byte)job.PayloadKind);
        int maxLength =
            parts.HasFlag(JobParts.Payload) ? int.MaxValue
            : parts.HasFlag(JobParts.PayloadStart) ? JobLimits.PayloadPreviewBytes
            : 0;
        if (maxLength == 0 || job.PayloadKind == PayloadKind.None || job.Payload.Length > maxBytes)
        {
            writer.WriteNil();
            return;
        }

        Span<byte> payload = _payload.Take(Math.Min(job.Payload.Length, maxLength));
        _jobs.Blobs.Read(job.Payload, payload);
        writer.WriteBinary(payload);
    }

    private void WriteRun(in MessagePackWriter writer, in JobRecord job, JobParts parts, int maxBytes)
    {
        RunData run = _jobs.Run;
        writer.WriteBinaryOrNil(parts.HasFlag(JobParts.Result) && run.Result.Length <= maxBytes ? run.Result : default);
        writer.WriteBinaryOrNil(parts.HasFlag(JobParts.Progress) ? run.Progress : default);
        if (!parts.HasFlag(JobParts.Error))
            writer.WriteNil();
        else
            writer.WriteStringOrNil(job.EndedByDependency ? DependencyError.Of(_state, job) : run.LastError);
        writer.WriteBool(job.Has(JobFlags.CancelRequested));
        WriteAttempts(writer, parts.HasFlag(JobParts.Attempts) ? run.AttemptCount : 0);
        if (job.State != JobState.Leased)
        {
            writer.WriteNil();
            return;
        }

        writer.WriteRecordHeader(JobView.RequiredLeaseFields);
        writer.WriteStringOrNil(run.Bytes(run.Attempt(run.AttemptCount - 1).Worker));
        writer.WriteUInt64(job.Fence);
        writer.WriteInt64(job.Time);
    }

    public void WriteAttempts(in MessagePackWriter writer, int count)
    {
        writer.WriteArrayHeader(count);
        for (int i = 0; i < count; i++)
        {
            ref readonly RunAttempt attempt = ref _jobs.Run.Attempt(i);
            bool ended = attempt.Outcome != AttemptOutcome.Running;
            RecordWriter record = writer.WriteRecordHeader(AttemptView.RequiredFields);
            writer.WriteInt64(attempt.Number);
            writer.WriteStringOrNil(_jobs.Run.Bytes(attempt.Worker));
            writer.WriteInt64(attempt.StartedAt);
            writer.WriteInt64OrNil(ended ? attempt.EndedAt : null);
            writer.WriteInt64((byte)attempt.Outcome);
            writer.WriteStringOrNil(_jobs.Run.Bytes(attempt.Error));
            if (record.BeginOptional(attempt.Repeats != 0))
                writer.WriteInt64(attempt.Repeats + 1L);
        }
    }

    public void WriteQueue(in MessagePackWriter writer, QueueState queue)
    {
        RecordWriter record = writer.WriteRecordHeader(QueueView.RequiredFields);
        writer.WriteString(queue.Name);
        byte[] settings = _queues.ReadSettings(queue);
        if (settings.Length == 0)
            writer.WriteMapHeader(0);
        else
            writer.WriteRaw(settings);
        writer.WriteBool(queue.Record.Paused);
        writer.WriteRecordHeader(JobStates.Count);
        for (int each = 0; each < JobStates.Count; each++)
            writer.WriteInt64(queue.Count((JobState)each));
        writer.WriteInt64OrNil(OldestReadyAt(queue));
        writer.WriteInt64(queue.Record.EnqueuedTotal);
        writer.WriteInt64(queue.Record.SucceededTotal);
        writer.WriteInt64(queue.Record.FailedTotal);
        writer.WriteInt64(queue.Retrying);
        List<(byte[] Name, long Jobs)> heldBy = limited.HeldBy(queue);
        writer.WriteArrayHeader(heldBy.Count);
        foreach ((byte[] name, long jobs) in heldBy)
        {
            writer.WriteRecordHeader(HeldByRow.RequiredFields);
            writer.WriteString(name);
            writer.WriteInt64(jobs);
        }

        long longestWaiting = queue.Count(JobState.Blocked) == 0 ? 0 : queue.Groups.LongestWaiting;
        if (record.BeginOptional(longestWaiting != 0))
            writer.WriteInt64(_jobs.Load(longestWaiting).Next);
        if (record.BeginOptional(queue.Record.HeldGroups != 0 && queue.Settings.HoldsGroupsAtDead))
            writer.WriteInt64(queue.Record.HeldGroups);
        if (record.BeginOptional(queue.Record.JobsWithUnreadMessages != 0))
            writer.WriteInt64(queue.Record.JobsWithUnreadMessages);
    }

    /// <summary>
    /// Returns the earliest due time among the next jobs to be delivered (one per priority) and the backlogs of groups, or
    /// null if no job is ready.
    /// </summary>
    private long? OldestReadyAt(QueueState queue)
    {
        long? oldest = limited.OldestRunAt(queue) is { } runAt ? Math.Min(runAt, _state.Now) : null;
        if (queue.Record.JobsInSubqueues > 0 && queue.Subqueues.OldestRunAt is { } inBacklog)
            oldest = Math.Min(oldest ?? _state.Now, inBacklog);
        for (int priority = 0; priority < QueueState.Priorities; priority++)
        {
            long next = queue.NextReady(priority);
            if (next == 0)
                continue;
            long due = Math.Min(_jobs.Load(next).RunAt, Math.Max(_entry.Now, _state.Root.LastTimestampMs));
            if (oldest is null || due < oldest)
                oldest = due;
        }

        return oldest;
    }

    public bool TryWriteOperation(in OperationId id, in MessagePackWriter writer)
    {
        _pages.BeginStep();
        if (id.Shard != _state.Shard || !_operations.TryFind(id, out OperationRecord operation))
            return false;
        bool isDone =
            operation is { Phase: OperationPhase.Done, PendingMessages: 0 } && !_timers.HasMessage(operation.LastMessage);
        OperationView.Write(writer, isDone, operation, _operations.SkipCountsOf(operation));
        return true;
    }

    public void WriteJobResult(long slot) =>
        WriteJob(new MessagePackWriter(_entry.Reply), slot, _jobs.Load(slot), JobParts.All, JobLimits.MaxInlineBytes);

    /// <summary>
    /// Writes the result of a command that configured a queue: whether the queue was created, and the queue itself.
    /// </summary>
    public ResultCode WriteQueueResult(QueueState queue, bool created)
    {
        _entry.MixOutcome(queue.Page.Value);
        if (_entry.NeedsResult)
        {
            var writer = new MessagePackWriter(_entry.Reply);
            writer.WriteRecordHeader(2);
            writer.WriteBool(created);
            WriteQueue(writer, queue);
        }

        return ResultCode.Ok;
    }
}
