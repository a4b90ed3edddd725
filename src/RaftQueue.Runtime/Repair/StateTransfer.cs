using RaftQueue.Consensus;
using RaftQueue.Primitives;
using RaftQueue.Transport;

namespace RaftQueue.Runtime;

/// <summary>
/// Fetches the missing pages of a checkpoint in the background when the leader's log starts after the end of the local one, or
/// the local state is corrupt. Runs one <see cref="ShardTransfer"/> at a time per shard. Used on the replica loop, except for
/// <see cref="StopAsync"/>.
/// </summary>
internal sealed class StateTransfer(NodeShared node, CheckpointLoop checkpoints, CheckpointFiles files, ITransferClient client)
{
    private const long RetryMicroseconds = 1_000_000;
    private const long StatusRetentionMicroseconds = 30_000_000;

    private readonly CancellationTokenSource _stopping = new();
    private readonly Lock _gate = new();
    private readonly Dictionary<ShardId, ShardTransfer> _running = [];
    private readonly Dictionary<ShardId, (ShardTransfer Last, long At)> _ended = [];

    /// <summary>The corrupt pages of local checkpoints, which are repaired independently of transfers.</summary>
    public CorruptPageTracker CorruptPages { get; } = new(node, checkpoints, files, client);

    /// <summary>
    /// Requests a checkpoint. Called on every heartbeat until one is installed. A transfer in progress learns of a newer index,
    /// and a paused one retries.
    /// </summary>
    /// <param name="needed">The minimum index, and the leader that requires it.</param>
    /// <param name="connected">The peers to fetch from.</param>
    /// <param name="nowMicroseconds">The monotonic time.</param>
    public void Need(ShardReplica shard, CheckpointNeeded needed, List<NodeId> connected, long nowMicroseconds)
    {
        if (!_running.TryGetValue(shard.Shard, out ShardTransfer? transfer))
        {
            if (
                _ended.TryGetValue(shard.Shard, out (ShardTransfer, long At) last)
                && nowMicroseconds - last.At < RetryMicroseconds
            )
                return;
            _ended.Remove(shard.Shard);
            node.Log.Info($"shard {shard.Shard}: a checkpoint at or above {needed.Index} is needed");
            transfer = new ShardTransfer(node, checkpoints, files, client, shard.Apply, _stopping.Token);
            lock (_gate)
                _running.Add(shard.Shard, transfer);
        }

        transfer.Want(needed.Index, InOrder(connected, needed.From), nowMicroseconds);
    }

    /// <summary>Cleans up finished and unneeded transfers and drives page repair. Called periodically.</summary>
    public void Sweep(long nowMicroseconds, PeerTable peers)
    {
        foreach (ShardTransfer transfer in _running.Values.ToList())
        {
            transfer.Sweep(nowMicroseconds);
            if (!transfer.IsFinished)
                continue;
            lock (_gate)
                _running.Remove(transfer.Shard);
            _ended[transfer.Shard] = (transfer, nowMicroseconds);
            if (transfer.Failure is { } failure)
                throw new InvalidOperationException("receiving a checkpoint failed", failure);
        }

        foreach ((ShardId shard, (ShardTransfer last, long at)) in _ended)
        {
            if (nowMicroseconds - at < StatusRetentionMicroseconds)
                continue;
            last.ClearStatus();
            _ended.Remove(shard);
        }

        CorruptPages.Sweep(nowMicroseconds, peers, _stopping.Token);
    }

    /// <summary>
    /// Cancels all transfers and completes when they have ended. Thread-safe. Operations that wait for a peer end synchronously
    /// in this call, so that a simulation stays on one thread.
    /// </summary>
    public Task StopAsync()
    {
        _stopping.Cancel();
        lock (_gate)
            return Task.WhenAll([.. _running.Values.Select(transfer => transfer.Fetching), .. CorruptPages.RunningTasks()]);
    }

    /// <summary>Orders the peers with the leader last, because it is the busiest.</summary>
    private static NodeId[] InOrder(List<NodeId> connected, NodeId leader)
    {
        bool includesLeader = connected.Remove(leader);
        connected.Sort();
        if (includesLeader)
            connected.Add(leader);
        return [.. connected];
    }
}
