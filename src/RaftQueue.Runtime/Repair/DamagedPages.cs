using RaftQueue.Primitives;
using RaftQueue.Transport;

namespace RaftQueue.Runtime;

/// <summary>
/// Tracks the corrupt pages found in this node's checkpoints, runs one <see cref="PageRepair"/> at a time per shard, and
/// publishes the progress. Pages that no peer had are requested again later, as long as the newest checkpoint contains them. Used
/// on the replica loop, except for <see cref="Begun"/>.
/// </summary>
internal sealed class DamagedPages(NodeShared node, CheckpointLoop checkpoints, CheckpointFiles files, ITransferClient client)
{
    private const long AgainMicroseconds = 10_000_000;
    private const int Most = 4_096;

    private readonly Lock _gate = new();
    private readonly Dictionary<ShardId, OfShard> _shards = [];

    /// <summary>Records corrupt pages of a shard's newest checkpoint.</summary>
    public void Add(ShardId shard, ShardLink link, IEnumerable<PageName> pages)
    {
        OfShard? known;
        lock (_gate)
        {
            if (!_shards.TryGetValue(shard, out known)) _shards.Add(shard, known = new OfShard(shard, link));
        }

        foreach (PageName page in pages)
        {
            // Beyond this limit, repairing single pages is pointless. The next start verifies everything and installs a peer's
            // checkpoint.
            if (known.Pages.Count < Most) known.Pages.Add(page);
        }

        known.Tell();
    }

    /// <summary>Collects finished repairs and starts those that are due. Called periodically.</summary>
    public void Sweep(long nowMicroseconds, PeerTable peers, CancellationToken stopping)
    {
        foreach (OfShard shard in _shards.Values)
        {
            if (shard.Running is { IsOver: true } over) End(shard, over, nowMicroseconds);
            bool isDue = shard.Pages.Count > 0 && nowMicroseconds >= shard.NotBefore;
            if (isDue && shard.Running is null && !stopping.IsCancellationRequested) Begin(shard, peers, stopping);
            shard.Tell();
        }
    }

    /// <summary>Returns the tasks of the repairs in progress. Thread-safe.</summary>
    public Task[] Begun()
    {
        lock (_gate) return [.. _shards.Values.Select(shard => shard.Running?.Begun ?? Task.CompletedTask)];
    }

    private void Begin(OfShard shard, PeerTable peers, CancellationToken stopping)
    {
        List<NodeId> connected = peers.ConnectedPeers();
        connected.Sort();
        var mending = new PageRepair(node, files, client, shard.Shard, [.. shard.Pages], [.. connected], stopping);
        shard.Pages.Clear();
        lock (_gate) shard.Running = mending;
        checkpoints.Post(mending);
    }

    private void End(OfShard shard, PageRepair over, long nowMicroseconds)
    {
        lock (_gate) shard.Running = null;
        if (over.Failure is { } failure) throw new InvalidOperationException("repairing a checkpoint failed", failure);
        shard.Link.Mended(over.Mended);
        shard.Done += over.Mended;
        shard.Bytes += over.Bytes;
        if (over.Left.Count == 0) return;
        Add(shard.Shard, shard.Link, over.Left);
        shard.NotBefore = nowMicroseconds + AgainMicroseconds;
    }

    private sealed record OfShard(ShardId Shard, ShardLink Link)
    {
        private bool _isTold;

        /// <summary>The corrupt pages that are waiting for a repair attempt.</summary>
        public HashSet<PageName> Pages { get; } = [];

        /// <summary>The repair in progress. Also read by other threads.</summary>
        public PageRepair? Running { get; set; }

        public long NotBefore { get; set; }

        public long Done { get; set; }

        public long Bytes { get; set; }

        public void Tell()
        {
            if (Pages.Count == 0 && Running is null)
            {
                if (_isTold) Link.Repair = null;
                _isTold = false;
                Done = Bytes = 0;
                return;
            }

            _isTold = true;
            long done = Done + (Running?.Mended ?? 0);
            long open = Pages.Count + (Running?.Open ?? 0);
            string phase = Running is null ? "waiting" : "fetching";
            Link.Repair = new RepairStatus(phase, Running?.From ?? NodeId.None, done, done + open, Bytes + (Running?.Bytes ?? 0));
        }
    }
}
