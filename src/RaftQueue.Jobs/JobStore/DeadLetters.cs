using System.Buffers.Binary;
using System.Runtime.InteropServices;
using RaftQueue.Jobs.Structures;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// Moves jobs that die in a queue with a dead-letter queue, by creating a new job there. Within a shard this is atomic; otherwise
/// the job is sent through <see cref="ShardMessages"/>.
/// </summary>
internal sealed class DeadLetters(ShardState state, JobLifecycle lifecycle, Enqueues enqueues, ViewWriter views)
    : JobStorePart(state)
{
    /// <summary>
    /// Moves a job that has just died and been saved to its queue's dead-letter queue, if there is one. The job stays dead in its
    /// own queue if the dead-letter queue is full, if the job is external or has dependencies or dependents, or if it has already
    /// died in that queue, which would be a cycle.
    /// </summary>
    public void Forward(QueueState queue, long slot, ref JobRecord job)
    {
        if (queue.Settings.DeadLetterQueue is not { } name || !JobCopies.CanCopy(_state, job) || _jobs.Rare(job).IsExternal)
            return;
        // An operator resumes such a job by its id, from one of its steps, or as the next job of its group.
        if (job.HoldsGroup || (_state.Gates.KeepsResumableJobsInQueue && _jobs.HasResumeState(job)))
            return;
        if (MemoryMarshal.Cast<byte, ulong>(DiedIn(queue, job)).Contains(StableHash.Hash64(name)))
            return;
        // A copy holds no key, so it could be returned and run after a later version.
        if (_state.Gates.RunsLatestVersionLast && job.IsReplacement)
            return;
        if (!_state.IsOwn(name))
        {
            // The message holds its own copy of the job, so it is delivered even if the job is deleted. The target shard is left
            // unset, because the outbox computes it when sending.
            using var content = new PooledBuffer();
            WriteContent(new MessagePackWriter(content), name, slot, job);
            _state.Send(to: default, CommandType.DeadLetter, content.WrittenSpan);
            lifecycle.Retain(queue, slot, ref job, JobState.Dead, JobRecord.UntilDelivered, new JobReference { Queue = name });
            return;
        }

        using var written = new PooledBuffer();
        var writer = new MessagePackWriter(written);
        default(CommandEnvelope).WriteStart(writer, DeadLetterCommand.RequiredFields);
        WriteContent(writer, name, slot, job);
        Invariant.That(
            DeadLetterCommand.TryRead(written.WrittenSpan, out DeadLetterCommand letter),
            "a dead letter that was just encoded can be read"
        );
        if (TryDeliver(letter, out JobReference target))
            lifecycle.Retain(queue, slot, ref job, JobState.Cancelled, job.Time, target);
    }

    /// <summary>
    /// Writes the body of the <see cref="DeadLetterCommand"/> that enqueues the dead job in queue <paramref name="name"/>. The
    /// caller writes the envelope.
    /// </summary>
    private void WriteContent(in MessagePackWriter writer, byte[] name, long slot, in JobRecord job)
    {
        _jobs.Run.Load(job.Run);
        QueueState queue = _queues.At(job.Queue);
        var origin = new JobReference { Id = new JobId(job.Sequence, _state.Shard, slot), Queue = queue.Name };
        RecordWriter record = DeadLetterCommand.WriteContentStart(writer, name, origin, job.Reason, DiedIn(queue, job));
        views.WriteAttempts(writer, _jobs.Run.AttemptCount);
        JobCopies.SpecOf(_state, job).Write(writer);
        if (record.BeginOptional(!_jobs.Run.Log.IsNone))
            writer.WriteRaw(new JobLogs(_state).Read());
    }

    /// <summary>
    /// Returns the name hashes of all queues in which the job has died, including its current queue. See
    /// <see cref="DeadLetterCommand.DiedIn"/>.
    /// </summary>
    private byte[] DiedIn(QueueState queue, in JobRecord job)
    {
        ReadOnlySpan<byte> before = _jobs.Rare(job).DiedIn;
        byte[] hashes = new byte[before.Length + sizeof(ulong)];
        before.CopyTo(hashes);
        BinaryPrimitives.WriteUInt64LittleEndian(hashes.AsSpan(before.Length), StableHash.Hash64(queue.Name));
        return hashes;
    }

    /// <summary>
    /// Applies a dead letter from another shard. The result is a reference to the new job, or nil if it was rejected. Either
    /// result is stored in the message's receipt, so that a late duplicate of a rejected message is not accepted.
    /// </summary>
    public ResultCode ApplyDeadLetter(ReadOnlySpan<byte> body)
    {
        if (!DeadLetterCommand.TryRead(body, out DeadLetterCommand letter))
            return ResultCode.InvalidCommand;
        if (TryDeliver(letter, out JobReference target) && _entry.NeedsResult)
            target.Write(new MessagePackWriter(_entry.Reply));
        return ResultCode.Ok;
    }

    /// <summary>
    /// Creates the dead job's copy in the dead-letter queue. Returns false if a limit or a quota prevents it. The copy does not
    /// take the job's unique key in that queue, so it is never rejected as a duplicate.
    /// </summary>
    private bool TryDeliver(scoped in DeadLetterCommand letter, out JobReference target)
    {
        target = default;
        QueueState? queue = _queues.Find(letter.Queue);
        ResultCode code =
            queue is null && _queues.Count >= _state.Settings.MaxQueues ? ResultCode.TooManyQueues
            : _state.IsFull ? ResultCode.StateFull
            : queue is { Settings.MaxJobs: { } maxJobs } && queue.Unfinished >= maxJobs ? ResultCode.QueueFull
            : _state.Admission.Check(letter.Queue, bytes: 0); // A dead letter is accepted work, so only maxQueues applies.
        _entry.MixOutcome((ulong)code);
        _entry.Output.MoveCodes.Add(code);
        if (code != ResultCode.Ok)
            return false;
        queue ??= _queues.Create(letter.Queue);
        JobSpec spec = letter.Job;
        using var content = new PooledBuffer();
        queue.Settings.Defaults.ApplyTo(ref spec, content);
        long slot = enqueues.CreateCopy(queue, spec);
        JobRecord job = _jobs.Load(slot);
        int district = _jobs.DistrictOf(slot);
        job.Reason = letter.Reason;
        CopyAttempts(ref job, letter, district);
        RareFields rare = _jobs.Rare(job);
        rare.Origin = letter.Origin;
        rare.DiedIn = letter.DiedIn;
        _jobs.SetRare(ref job, rare, district);
        _jobs.Save(slot, job);
        target = new JobReference { Id = new JobId(job.Sequence, _state.Shard, slot), Queue = queue.Name };
        return true;
    }

    /// <summary>
    /// Copies the attempt history and the log of a dead job. The attempts' times are capped at the current time, because the
    /// clock of the shard where the job died may be ahead, and the next attempt must not start before the copied ones.
    /// </summary>
    private void CopyAttempts(ref JobRecord job, scoped in DeadLetterCommand letter, int district)
    {
        if (letter.AttemptCount == 0)
            return;
        _jobs.Run.Load(job.Run);
        MessagePackReader attempts = letter.Attempts;
        for (int i = 0; i < letter.AttemptCount; i++)
        {
            Invariant.That(AttemptView.TryRead(ref attempts, out AttemptView attempt), "the attempts were already validated");
            _jobs.Run.Begin((uint)attempt.Attempt, attempt.Worker, Math.Min(attempt.StartedAtMs, _entry.Now), leaseKey: 0);
            uint repeats = (uint)attempt.Count - 1;
            _jobs.Run.End(attempt.Outcome, attempt.Error, Math.Min(attempt.EndedAtMs!.Value, _entry.Now), repeats);
        }

        new JobLogs(_state).Inherit(letter.Log);
        _jobs.Run.Restart();
        _jobs.SaveRun(ref job, district);
    }

    /// <summary>
    /// Records the other shard's response to a dead job that was sent to its dead-letter queue. If the job was accepted, it is
    /// marked as moved. If it was rejected (<c>target</c> is empty), it stays dead here.
    /// </summary>
    public void CompleteDelivery(QueueState queue, long slot, ref JobRecord job, scoped in JobReference target)
    {
        lifecycle.Retain(
            queue,
            slot,
            ref job,
            target.IsNone ? JobState.Dead : JobState.Cancelled,
            _entry.Now + (_jobs.Rare(job).KeepDeadMs ?? _state.Settings.DefaultKeepDeadMs),
            target
        );
        // Jobs may have started to depend on this job after it died. Notify them that it has moved and can never run again here.
        if (!target.IsNone)
            _state.Dependencies.JobLost(job.Sequence, _entry.Now);
        lifecycle.TrimAfterFinishIn(queue);
    }
}
