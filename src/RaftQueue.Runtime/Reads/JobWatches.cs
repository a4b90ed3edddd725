using RaftQueue.Jobs;

namespace RaftQueue.Runtime;

/// <summary>
/// The reads of one shard that wait for jobs to finish. Applying the entry that finishes a job wakes its readers. Used on the
/// apply loop.
/// </summary>
internal sealed class JobWatches(ShardApply apply, NodeShared node)
{
    /// <summary>The maximum number of reads that wait for jobs. Further reads complete immediately instead of waiting.</summary>
    private const int MaxWatches = 65_536;
    private const long SliceMicroseconds = 5_000;

    private readonly Dictionary<JobId, List<PendingJobRead>> _byJob = [];
    private readonly Deadlines<PendingJobRead> _byDeadline = new(static read => read.IsCompleted);
    private readonly Queue<PendingJobRead> _finished = new();
    private int _open;

    public bool Has(JobId job) => _byJob.ContainsKey(job);

    /// <summary>Returns false if the limit on waiting reads has been reached.</summary>
    public bool TryAdd(PendingJobRead read)
    {
        if (_open >= MaxWatches)
            return false;
        _byDeadline.RemoveCompleted(_open);
        _open++;
        if (!_byJob.TryGetValue(read.Job, out List<PendingJobRead>? list))
            _byJob.Add(read.Job, list = []);
        list.Add(read);
        _byDeadline.Add(read, read.WaitUntilMicroseconds);
        return true;
    }

    /// <summary>
    /// Stops watching the job for a read whose client is no longer waiting, and completes the read without a result.
    /// </summary>
    public void Remove(PendingJobRead read)
    {
        if (read.IsCompleted)
            return;
        _open--;
        RemoveFromJob(read);
        read.Undecided();
    }

    public void Applied(ApplyOutput output)
    {
        if (_byJob.Count == 0)
            return;
        foreach (JobId job in output.Finished)
        {
            if (!_byJob.Remove(job, out List<PendingJobRead>? list))
                continue;
            if (output.Awaited.TryGetValue(job, out byte[]? shown))
            {
                foreach (PendingJobRead read in list)
                    read.Finished = new ReadOutcome(true, true, job.Shard, apply.Store.AppliedIndex, shown);
            }

            Finish(list);
        }
    }

    /// <summary>
    /// Rechecks all jobs that clients are waiting for, after this node has installed a checkpoint instead of applying log
    /// entries. The skipped entries may have finished or removed any of those jobs.
    /// </summary>
    public void StateReplaced()
    {
        foreach ((JobId job, List<PendingJobRead> list) in _byJob.ToList())
        {
            if (!apply.Store.IsFinished(job, out bool exists) && exists)
                continue;
            _byJob.Remove(job);
            Finish(list);
        }
    }

    /// <summary>
    /// Serves the reads whose job has finished or whose wait has expired, for at most a few milliseconds because thousands may
    /// wait for one job. Returns the time of the next check in monotonic microseconds.
    /// </summary>
    public long Serve(long nowMicroseconds)
    {
        while (_finished.TryDequeue(out PendingJobRead? read))
        {
            ServeOne(read);
            if (node.Clock.MonotonicMicroseconds - nowMicroseconds >= SliceMicroseconds)
                return nowMicroseconds;
        }

        while (_byDeadline.TryTake(nowMicroseconds, out PendingJobRead? read))
        {
            RemoveFromJob(read);
            ServeOne(read);
            if (node.Clock.MonotonicMicroseconds - nowMicroseconds >= SliceMicroseconds)
                return nowMicroseconds;
        }

        return _byDeadline.Next;
    }

    private void RemoveFromJob(PendingJobRead read)
    {
        if (_byJob.TryGetValue(read.Job, out List<PendingJobRead>? list) && list.Remove(read) && list.Count == 0)
            _byJob.Remove(read.Job);
    }

    private void Finish(List<PendingJobRead> reads)
    {
        foreach (PendingJobRead read in reads)
            _finished.Enqueue(read);
    }

    private void ServeOne(PendingJobRead read)
    {
        if (read.IsCompleted)
            return;
        _open--;
        read.Respond(apply);
    }

    public void Abandon()
    {
        while (_byDeadline.TryTake(long.MaxValue, out PendingJobRead? read))
            read.Undecided();
        _byJob.Clear();
        _finished.Clear();
        _open = 0;
    }
}
