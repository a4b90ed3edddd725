using RaftQueue.Primitives;
using RaftQueue.Transport;

namespace RaftQueue.Runtime;

/// <summary>
/// Tracks the corrupt pages found in this node's checkpoints, runs one <see cref="PageRepair"/> at a time per shard, and
/// publishes the progress. Pages that no peer had are requested again later, as long as the newest checkpoint contains them. Used
/// on the replica loop, except for <see cref="RunningTasks"/>.
/// </summary>
internal sealed class CorruptPageTracker(
    NodeShared node,
    CheckpointLoop checkpoints,
    CheckpointFiles files,
    ITransferClient client
)
{
    private const long RetryMicroseconds = 10_000_000;
    private const int MaxPages = 4_096;

    private readonly Lock _gate = new();
    private readonly Dictionary<ShardId, ShardRepairs> _shards = [];

    /// <summary>Records corrupt pages of a shard's newest checkpoint.</summary>
    public void Add(ShardId shard, ShardLink link, IEnumerable<PageName> pages)
    {
        ShardRepairs? known;
        lock (_gate)
        {
            if (!_shards.TryGetValue(shard, out known))
                _shards.Add(shard, known = new ShardRepairs(shard, link));
        }

        foreach (PageName page in pages)
        {
            // Beyond this limit, repairing single pages is pointless. The next start verifies everything and installs a peer's
            // checkpoint.
            if (known.Pages.Count < MaxPages)
                known.Pages.Add(page);
        }

        known.PublishStatus();
    }

    /// <summary>Collects finished repairs and starts those that are due. Called periodically.</summary>
    public void Sweep(long nowMicroseconds, PeerTable peers, CancellationToken stopping)
    {
        foreach (ShardRepairs shard in _shards.Values)
        {
            if (shard.Running is { IsFinished: true } finished)
                End(shard, finished, nowMicroseconds);
            bool isDue = shard.Pages.Count > 0 && nowMicroseconds >= shard.NotBefore;
            if (isDue && shard.Running is null && !stopping.IsCancellationRequested)
                Begin(shard, peers, stopping);
            shard.PublishStatus();
        }
    }

    /// <summary>Returns the tasks of the repairs in progress. Thread-safe.</summary>
    public Task[] RunningTasks()
    {
        lock (_gate)
            return [.. _shards.Values.Select(shard => shard.Running?.Completion ?? Task.CompletedTask)];
    }

    private void Begin(ShardRepairs shard, PeerTable peers, CancellationToken stopping)
    {
        List<NodeId> connected = peers.ConnectedPeers();
        connected.Sort();
        var repair = new PageRepair(node, files, client, shard.Shard, [.. shard.Pages], [.. connected], stopping);
        shard.Pages.Clear();
        lock (_gate)
            shard.Running = repair;
        checkpoints.Post(repair);
    }

    private void End(ShardRepairs shard, PageRepair finished, long nowMicroseconds)
    {
        lock (_gate)
            shard.Running = null;
        if (finished.Failure is { } failure)
            throw new InvalidOperationException("repairing a checkpoint failed", failure);
        shard.Link.AddRepairedPages(finished.Repaired);
        shard.Done += finished.Repaired;
        shard.Bytes += finished.Bytes;
        if (finished.Remaining.Count == 0)
            return;
        Add(shard.Shard, shard.Link, finished.Remaining);
        shard.NotBefore = nowMicroseconds + RetryMicroseconds;
    }

    private sealed record ShardRepairs(ShardId Shard, ShardLink Link)
    {
        private bool _isPublished;

        /// <summary>The corrupt pages that are waiting for a repair attempt.</summary>
        public HashSet<PageName> Pages { get; } = [];

        /// <summary>
        /// The repair of corrupt pages that is in progress, or null if there is none. This property is also read from other
        /// threads.
        /// </summary>
        public PageRepair? Running { get; set; }

        public long NotBefore { get; set; }

        public long Done { get; set; }

        public long Bytes { get; set; }

        public void PublishStatus()
        {
            if (Pages.Count == 0 && Running is null)
            {
                if (_isPublished)
                    Link.Repair = null;
                _isPublished = false;
                Done = Bytes = 0;
                return;
            }

            _isPublished = true;
            long done = Done + (Running?.Repaired ?? 0);
            long open = Pages.Count + (Running?.Open ?? 0);
            string phase = Running is null ? "waiting" : "fetching";
            Link.Repair = new RepairStatus(phase, Running?.From ?? NodeId.None, done, done + open, Bytes + (Running?.Bytes ?? 0));
        }
    }
}
