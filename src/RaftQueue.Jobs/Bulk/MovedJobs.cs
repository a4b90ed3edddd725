using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// Moves jobs to another queue. Each job is cancelled and recreated there, either atomically or through
/// <see cref="ShardMessages"/>.
/// The destination's limits never reject a moved job, so that none is lost in transit.
/// </summary>
internal sealed class MovedJobs(
    ShardState state,
    StateChanges states,
    JobLifecycle lifecycle,
    Enqueues enqueues,
    ViewWriter views
) : JobStorePart(state)
{
    /// <summary>Moves a job to queue <paramref name="to"/>. Returns null, or why the job stays.</summary>
    /// <param name="roomBytes">See <see cref="OperationRecord.RoomBytes"/>. It is reduced by the size of the copy.</param>
    public SkipReason? TryMove(QueueState queue, long slot, ref JobRecord job, byte[] to, ref long? roomBytes)
    {
        if (to.AsSpan().SequenceEqual(queue.Name))
            return SkipReason.SameQueue;
        if (job.IsMoveInFlight)
            return SkipReason.Moved;
        if (JobCopies.ObstacleOf(_state, job) is { } obstacle)
            return obstacle;
        // Copies hold no key, so nothing would keep these versions in order.
        if (!job.State.IsFinished() && (states.Lines.MustWait(job) || states.Lines.SuccessorOf(job) is not null))
            return SkipReason.HasVersions;
        // Without the number of shards, the target's shard is not known.
        if (_state.Settings.Shards == 0)
            return SkipReason.NoTarget;
        if (_state.IsOwn(to) && _queues.Find(to) is null && _queues.Count >= _state.Settings.MaxQueues)
            return SkipReason.TooManyQueues;
        using var content = new PooledBuffer();
        Write(new MessagePackWriter(content), to, queue, slot, job);
        long bytes = QueueBytes.PerJob + content.Length;
        if (_state.Admission.Check(to, bytes, _state.IsOwn(to), roomBytes) != ResultCode.Ok)
            return SkipReason.QuotaExceeded;
        roomBytes -= bytes;
        var target = new JobReference { Queue = to };
        lifecycle.Move(queue, slot, ref job, target);
        if (_state.IsOwn(to))
        {
            var reader = new MessagePackReader(content.WrittenSpan);
            MovedJobCommand moved = default;
            Invariant.That(
                MovedJobCommand.TryReadContent(ref reader, ref moved),
                "a moved job that was just encoded can be read"
            );
            target.Id = CreateMovedJob(moved);
            CompleteDelivery(slot, job.Sequence, target);
        }
        else
        {
            _state.Send(_state.ShardOf(to), CommandType.MovedJob, content.WrittenSpan);
        }

        // Capture the job's final state again for clients that are waiting for it to finish, because the job may be removed
        // before they can read it.
        views.CaptureAwaited(slot, _jobs.Load(slot));
        return null;
    }

    /// <summary>
    /// Creates a job that another shard has moved here, and returns a reference to the new job as the result. To keep moved jobs
    /// in order, the command is rejected until the previous job from that shard has arrived. The sender then retries both jobs.
    /// </summary>
    public ResultCode Apply(ReadOnlySpan<byte> body)
    {
        if (!MovedJobCommand.TryRead(body, out MovedJobCommand moved))
            return ResultCode.InvalidCommand;
        if (!moved.PredecessorKey.IsEmpty && !_state.Receipts.WasApplied(moved.PredecessorKey))
            return ResultCode.WrongState;
        JobId id = CreateMovedJob(moved);
        if (_entry.NeedsResult)
            new JobReference { Id = id, Queue = moved.Queue }.Write(new MessagePackWriter(_entry.Reply));
        return ResultCode.Ok;
    }

    /// <summary>
    /// Completes the move of a job to another queue by storing a reference to the new job, <c>target</c>, in the original job.
    /// Does nothing if the original has been removed.
    /// </summary>
    public void CompleteDelivery(long slot, ulong sequence, scoped in JobReference target)
    {
        if (!_jobs.TryLoad(slot, sequence, out JobRecord job) || job.Has(JobFlags.Ghost))
            return;
        RareFields rare = _jobs.Rare(job);
        rare.MovedTo = target;
        _jobs.SetRare(ref job, rare, _jobs.DistrictOf(slot));
        _jobs.Save(slot, job);
    }

    private JobId CreateMovedJob(scoped in MovedJobCommand moved)
    {
        QueueState queue = _queues.Find(moved.Queue) ?? _queues.Create(moved.Queue);
        _queues.MarkDirty(queue);
        JobSpec spec = moved.Job;
        using var content = new PooledBuffer();
        queue.Settings.Defaults.ApplyTo(ref spec, content);
        long slot = enqueues.CreateCopy(queue, spec);
        JobRecord job = _jobs.Load(slot);
        RareFields rare = _jobs.Rare(job);
        rare.Origin = moved.Origin;
        _jobs.SetRare(ref job, rare, _jobs.DistrictOf(slot));
        _jobs.Save(slot, job);
        if (moved.HasJoinedGroup && job.Has(JobFlags.Grouped) && job.RunAt > _entry.Now)
            states.JoinGroupBeforeDue(queue, slot, ref job);
        return new JobId(job.Sequence, _state.Shard, slot);
    }

    /// <summary>
    /// Writes the command that copies a job to the target queue. The copy keeps the job's due time, but is due immediately if the
    /// job is dead.
    /// </summary>
    private void Write(in MessagePackWriter writer, byte[] to, QueueState queue, long slot, in JobRecord job)
    {
        JobSpec spec = JobCopies.SpecOf(_state, job);
        spec.RunAtMs = job.State == JobState.Dead ? _entry.Now : job.RunAt;
        var origin = new JobReference { Id = new JobId(job.Sequence, _state.Shard, slot), Queue = queue.Name };
        bool hasJoinedGroup = job.Has(JobFlags.HasGroupSlot) || job is { State: JobState.Blocked, IsAwaiting: false };
        MovedJobCommand.WriteContent(writer, to, origin, spec, hasJoinedGroup);
    }
}
