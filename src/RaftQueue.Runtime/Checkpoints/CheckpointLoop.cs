using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// Writes and installs the checkpoints of all shards concurrently with the apply loop, one job at a time in arrival order. This
/// loop owns the checkpoint files. Any thread may post to its inbox.
/// </summary>
internal sealed class CheckpointLoop(NodeShared node, ReplicaLoop replicas, CheckpointFiles files) : ILoopBody
{
    private readonly Inbox<ICheckpointJob> _inbox = new();
    private readonly Queue<ICheckpointJob> _jobs = new();
    private readonly List<(ICheckpointJob Job, long At)> _scheduled = [];
    private readonly int[] _busy = new int[node.Options.Shards];
    private long _pausedUntil; // when the current job's next slice is due
    private long _progressAtMicroseconds = long.MinValue / 2;

    public ILoopHandle? Handle { get; set; }

    /// <summary>When part of a checkpoint was last written. It stops advancing if the disk hangs. Thread-safe.</summary>
    public long ProgressAtMicroseconds => Volatile.Read(ref _progressAtMicroseconds);

    public void RecordProgress() => Volatile.Write(ref _progressAtMicroseconds, node.Clock.MonotonicMicroseconds);

    /// <summary>
    /// Claims the shard for one checkpoint. Returns false while the previous one is being written or installed. Called on the
    /// apply loop.
    /// </summary>
    public bool TryBegin(ShardId shard) => Interlocked.CompareExchange(ref _busy[shard.Value], 1, 0) == 0;

    /// <summary>Returns whether a checkpoint of the shard is being written or installed. Thread-safe.</summary>
    public bool IsBusy(ShardId shard) => Volatile.Read(ref _busy[shard.Value]) != 0;

    /// <summary>
    /// Marks the shard as no longer writing or installing a checkpoint, whether or not the checkpoint succeeded. This undoes
    /// <see cref="TryBegin"/>.
    /// </summary>
    public void End(ShardId shard) => Volatile.Write(ref _busy[shard.Value], 0);

    /// <summary>Queues a checkpoint for writing. Called on the apply loop after <see cref="TryBegin"/>.</summary>
    public void Write(FrozenPages frozen) => Post(new WriteCheckpointJob(node, this, replicas, files, frozen));

    /// <summary>
    /// Disposes a shard state that has been replaced. The disposal is queued behind the checkpoint loop's pending tasks, which
    /// may still read that state's pages. Called on the apply loop.
    /// </summary>
    public void Retire(OpenShard state) => Post(new CheckpointTask(state.Pages.Dispose));

    /// <summary>
    /// Syncs evicted pages and preallocates space for more. <paramref name="done"/> runs on this loop afterward and receives
    /// false if no space is available. Called on the apply loop.
    /// </summary>
    public void MaintainPages(OpenShard state, Action<bool> done) => Post(new MaintainPagesJob(state.Pages, done));

    public void Post(ICheckpointJob job)
    {
        _inbox.Add(job);
        Handle?.Wake();
    }

    /// <summary>
    /// Schedules a background task to be queued on the checkpoint loop at the given time. Must be called on that loop.
    /// </summary>
    public void PostLater(ICheckpointJob job, long atMicroseconds) => _scheduled.Add((job, atMicroseconds));

    public long RunOnce()
    {
        long now = node.Clock.MonotonicMicroseconds;
        foreach (ICheckpointJob job in _inbox.TakeAll())
        {
            // Page maintenance and corruption marking bypass the job queue and run between the steps of a long job. Otherwise the
            // apply loop would have to sync the checkpoint file itself, and the corruption marker might not be written before the
            // process dies.
            if (job is MaintainPagesJob or MarkCorruptJob)
                job.RunSlice(now);
            else
                _jobs.Enqueue(job);
        }

        for (int i = _scheduled.Count - 1; i >= 0; i--)
        {
            if (_scheduled[i].At > now)
                continue;
            _jobs.Enqueue(_scheduled[i].Job);
            _scheduled.RemoveAt(i);
        }

        if (!_jobs.TryPeek(out ICheckpointJob? current))
            return NextScheduledTime();
        if (now < _pausedUntil)
            return _pausedUntil;
        long next = current.RunSlice(now);
        if (next != ILoopBody.Never)
            return _pausedUntil = next;
        _pausedUntil = 0;
        _jobs.Dequeue();
        return _jobs.Count > 0 ? 0 : NextScheduledTime();
    }

    private long NextScheduledTime() => _scheduled.Count == 0 ? ILoopBody.Never : _scheduled.Min(later => later.At);
}
