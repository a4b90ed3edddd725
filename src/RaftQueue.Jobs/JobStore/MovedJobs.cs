using RaftQueue.Jobs.Commands;
using RaftQueue.Jobs.State;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// Jobs that are moved to another queue: each is cancelled, and goes on there as a new job, in one step or through the <see cref="Outbox"/>. No limit of the
/// other queue refuses it, so that none is lost on its way.
/// </summary>
internal sealed class MovedJobs(ShardState state, JobLifecycle lifecycle, Enqueues enqueues, ViewWriter views) : JobStorePart(state)
{
    /// <summary>
    /// False for a job that depends on others, whose results it would miss, or that others wait for: they would miss it. Likewise for one that is there already.
    /// </summary>
    public bool TryMove(QueueState queue, long slot, ref JobRecord job, byte[] to)
    {
        if (to.AsSpan().SequenceEqual(queue.Name)) return false;
        if (job.IsUnderWay || !JobCopies.CanCopy(_state, job)) return false;
        if (_state.Settings.Shards == 0 || (_state.IsOwn(to) && _queues.Find(to) is null && _queues.Count >= _state.Settings.MaxQueues)) return false;
        using var content = new PooledBuffer();
        Write(new MessagePackWriter(content), to, queue, slot, job);
        var there = new JobReference { Queue = to };
        lifecycle.Move(queue, slot, ref job, there);
        if (_state.IsOwn(to))
        {
            var reader = new MessagePackReader(content.WrittenSpan);
            MovedJobCommand moved = default;
            Invariant.That(MovedJobCommand.TryReadContent(ref reader, ref moved), "a job that was taken can be read");
            there.Id = TakeIn(moved);
            HasArrived(slot, job.Sequence, there);
        }
        else
        {
            _state.Send(_state.ShardOf(to), CommandType.MovedJob, content.WrittenSpan);
        }

        views.ShowAwaited(slot, _jobs.Load(slot)); // once more, as it is now: it may not be kept
        return true;
    }

    /// <summary>The result says as which job it goes on. Refused while its predecessor has not arrived; the sender repeats both.</summary>
    public ResultCode Apply(ReadOnlySpan<byte> body)
    {
        if (!MovedJobCommand.TryRead(body, out MovedJobCommand moved)) return ResultCode.InvalidCommand;
        var predecessor = new CommandEnvelope { ScopedKey = moved.PredecessorKey, BodyHash = moved.PredecessorKey };
        if (predecessor.HasKey && !_state.Receipts.TryFind(predecessor, out _, out _)) return ResultCode.WrongState;
        JobId id = TakeIn(moved);
        if (_entry.IsShown) new JobReference { Id = id, Queue = moved.Queue }.Write(new MessagePackWriter(_entry.Reply));
        return ResultCode.Ok;
    }

    /// <summary>It is known as which job one goes on that was moved.</summary>
    public void HasArrived(long slot, ulong sequence, scoped in JobReference there)
    {
        if (!_jobs.TryLoad(slot, sequence, out JobRecord job) || job.Has(JobFlags.Ghost)) return;
        RareFields rare = _jobs.Rare(job);
        rare.MovedTo = there;
        _jobs.SetRare(ref job, rare, _jobs.DistrictOf(slot));
        _jobs.Save(slot, job);
    }

    private JobId TakeIn(scoped in MovedJobCommand moved)
    {
        QueueState queue = _queues.Find(moved.Queue) ?? _queues.Create(moved.Queue);
        _queues.MarkDirty(queue);
        JobSpec spec = moved.Job;
        using var content = new PooledBuffer();
        queue.Settings.Defaults.Complete(ref spec, content);
        long slot = enqueues.CreateCopy(queue, spec);
        JobRecord job = _jobs.Load(slot);
        RareFields rare = _jobs.Rare(job);
        rare.Origin = moved.Origin;
        _jobs.SetRare(ref job, rare, _jobs.DistrictOf(slot));
        _jobs.Save(slot, job);
        return new JobId(job.Sequence, _state.Shard, slot);
    }

    /// <summary>
    /// A job that is not due yet keeps its due time, so that a move never makes it run early. The head of a group that is waiting
    /// for another attempt is due at once: its copy would otherwise fall behind the rest of the group.
    /// </summary>
    private void Write(in MessagePackWriter writer, byte[] to, QueueState queue, long slot, in JobRecord job)
    {
        JobSpec spec = JobCopies.SpecOf(_jobs, job);
        spec.RunAtMs = job.State == JobState.Dead || job.Has(JobFlags.HasPlace) ? _entry.Now : job.RunAt;
        var origin = new JobReference { Id = new JobId(job.Sequence, _state.Shard, slot), Queue = queue.Name };
        MovedJobCommand.WriteContent(writer, to, origin, spec);
    }
}
