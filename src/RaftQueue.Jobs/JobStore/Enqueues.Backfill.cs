using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

internal sealed partial class Enqueues
{
    /// <summary>Creates a schedule's job for all runs or for none, and lists the jobs in <paramref name="view"/>.</summary>
    /// <param name="body">The schedule's <see cref="EnqueueCommand"/>.</param>
    public ResultCode Backfill(ReadOnlySpan<byte> body, Occurrence[] runs, BackfillView view)
    {
        Invariant.That(EnqueueCommand.TryRead(body, out EnqueueCommand command), "a schedule's job was validated");
        EnqueueCommand.JobReader jobs = command.ReadJobs();
        jobs.MoveNext();
        QueueState? queue = _queues.Find(command.Queue);
        if (CheckBackfill(queue, command.Queue, jobs.Current, runs) is not ResultCode.Ok and var rejected)
            return rejected;
        queue ??= _queues.Create(command.Queue);
        _queues.MarkDirty(queue);
        for (int i = 0; i < runs.Length; i++)
        {
            JobSpec job = jobs.Current;
            job.UniqueWindowMs = runs[i].RemainingWindowMs(job.UniqueWindowMs, _entry.Now);
            Enqueue(queue, ref job, runs[i].Schedule, runs[i].TimeMs, owner: 0, out bool isNew, out _);
            Invariant.That(isNew, "no unique key drops an occurrence of a backfill");
            view.Jobs[i] = (runs[i].TimeMs, _jobs.Load(LastSlot).Sequence, LastSlot);
        }

        return ResultCode.Ok;
    }

    private ResultCode CheckBackfill(QueueState? queue, ReadOnlySpan<byte> name, scoped in JobSpec job, Occurrence[] runs)
    {
        if (queue is null && _queues.Count >= _state.Settings.MaxQueues)
            return ResultCode.TooManyQueues;
        Keys.BeginList();
        long bytes = runs.Length * (QueueBytes.Estimate(job, queue) + Keys.Of(queue, job).Text.Length);
        if (runs.Length > 1 && bytes > JobLimits.MaxBackfillBytes)
            return ResultCode.BackfillTooLarge;
        if (_state.IsFull)
            return ResultCode.StateFull;
        if (DropsAnyRun(queue, job, runs))
            return ResultCode.UniqueConflict;
        if (queue?.Settings.MaxJobs is { } maxJobs && queue.Unfinished + runs.Length > maxJobs)
            return runs.Length > maxJobs ? ResultCode.BatchTooLarge : ResultCode.QueueFull;
        return _state.Admission.Check(name, bytes);
    }

    /// <summary>Returns whether the job's key would be held at any run, by a stored job or by that of an earlier run.</summary>
    private bool DropsAnyRun(QueueState? queue, scoped in JobSpec job, Occurrence[] runs)
    {
        if (Keys.Of(queue, job).IsEmpty)
            return false;
        if (Keys.FindHolder(queue, job) is not 0 and long holder && !Keys.Succeeds(job, holder))
            return true;
        bool hasWindow = !job.UniqueKey.IsEmpty && job.UniqueUntil == UniqueUntil.Window;
        foreach (Occurrence run in runs.AsSpan(..^1))
        {
            if (!hasWindow || run.RemainingWindowMs(job.UniqueWindowMs, _entry.Now) > 0)
                return true;
        }

        return false;
    }
}
