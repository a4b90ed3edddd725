using RaftQueue.Runtime;

namespace RaftQueue.Simulation;

/// <summary>Checks that nodes whose disks were corrupted can recover after all faults have healed.</summary>
/// <remarks>
/// A node reads everything except checkpoint pages at startup, so this check also makes each node read its entire state. A
/// corrupt page stops the node, which must then recover by itself with pages from its peers until everything is readable.
/// </remarks>
internal sealed class CorruptDiskScan(int shards)
{
    private readonly Dictionary<(SimulatedNode Node, int Shard), (int Life, Task<ReadOutcome>? Read)> _unread = [];

    /// <summary>
    /// The number of nodes that were registered to read their entire state, so that any corruption on their disks is detected.
    /// </summary>
    public int Count { get; private set; }

    public void Add(SimulatedNode node)
    {
        for (int shard = 0; shard < shards; shard++)
            _unread[(node, shard)] = default;
        Count++;
    }

    /// <summary>
    /// Returns whether every node with a corrupted disk that was added to this scan has read the entire state of all its shards.
    /// Starts the missing reads, and restarts those that failed because the node stopped or was overloaded.
    /// </summary>
    public bool IsComplete()
    {
        foreach (((SimulatedNode node, int shard), (int life, Task<ReadOutcome>? read)) in _unread.ToList())
        {
            if (node.Node is not { } running)
                continue;
            if (life == node.Lives && !read!.IsCompleted)
                continue;
            if (life == node.Lives && read!.GetAwaiter().GetResult().Decided)
                _unread.Remove((node, shard));
            else
                _unread[(node, shard)] = (node.Lives, ReadAll(running, running.Parts.Applies[shard]));
        }

        return _unread.Count == 0;
    }

    private static Task<ReadOutcome> ReadAll(Node node, ShardApply shard) =>
        node.ReadAsync(shard.Shard, ReadConsistency.Stale, shard, static (_, all, _) => all.State.Pages.ComputeRootHash() != 0)
            .AsTask();
}
