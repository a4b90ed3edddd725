using RaftQueue.Checkers;
using RaftQueue.Pages;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.Simulation;

/// <summary>
/// Checks that nodes at the same log index have byte-identical state pages (property P10). It compares the hashes of all
/// checkpoints, of node states at sampled indexes, of all nodes at the end, and of a replay of the log. The check does not affect
/// the run, because an evicted page contributes its stored hash instead of being read.
/// </summary>
internal sealed class PageWatch(RaftChecker raft)
{
    /// <summary>
    /// States are hashed at only one in this many log indexes, because hashing a state costs as much as applying several entries.
    /// </summary>
    private const ulong SampleOneIn = 4;

    private const int MaxAudits = 16;

    private readonly Dictionary<CheckpointFile, LogIndex> _seen = [];
    private readonly Dictionary<ShardId, SortedSet<long>> _checkpoints = [];

    public PagesCompared Compared { get; private set; }

    /// <summary>Called when the node's state of a shard reaches a new index.</summary>
    public void Applied(NodeId node, ShardReplica replica, LogIndex index)
    {
        if (SplitMix64.Mix((ulong)index.Value) % SampleOneIn == 0)
            Compare(node, replica.Apply, index);
    }

    /// <summary>
    /// Compares the hash of a node's newest checkpoint with the hashes seen on other nodes at the same index, unless this
    /// checkpoint was compared before.
    /// </summary>
    public void CheckCheckpoint(NodeId node, Node running, ShardId shard)
    {
        CheckpointFile file = running.Parts.Files[shard];
        if (file.Newest is not { } newest || _seen.GetValueOrDefault(file) == newest.Index)
            return;
        _seen[file] = newest.Index;
        if (!_checkpoints.TryGetValue(shard, out SortedSet<long>? indexes))
            _checkpoints.Add(shard, indexes = []);
        indexes.Add(newest.Index.Value);
        Record(shard, node, newest.Index, file.RootHash, checkpoints: 1);
    }

    /// <summary>Compares the states of all nodes, which must be at the same index.</summary>
    public void CompareAll(IEnumerable<SimulatedNode> nodes, int shard)
    {
        foreach (SimulatedNode node in nodes)
        {
            ShardApply apply = node.Node!.Parts.Applies[shard];
            Compare(node.Id, apply, apply.Store.AppliedIndex);
        }
    }

    /// <summary>
    /// Returns the log indexes at which the final replay of the log must compute a page hash for comparison with the nodes: those
    /// of the newest observed checkpoints, and the end of the log.
    /// </summary>
    public IReadOnlySet<long> Audits(ShardId shard, LogIndex end)
    {
        HashSet<long> audits = [end.Value];
        if (_checkpoints.TryGetValue(shard, out SortedSet<long>? indexes))
            audits.UnionWith(indexes.Reverse().Take(MaxAudits));
        return audits;
    }

    /// <summary>
    /// Compares the page hashes from replaying the committed log with those seen on the nodes. Fails if no comparison reached the
    /// end of the log.
    /// </summary>
    public void CompareReplay(ShardGroundTruth replayed)
    {
        long before = Compared.Times;
        foreach ((long index, ulong hash) in replayed.RootHashes)
            Record(replayed.Shard, NodeId.None, new LogIndex(index), hash);
        Require.That(
            Compared.Times > before && Compared.HighestIndex >= replayed.LastIndex.Value,
            $"P10: the pages of shard {replayed.Shard} must have been compared at its last index {replayed.LastIndex}"
        );
    }

    private void Compare(NodeId node, ShardApply apply, LogIndex index)
    {
        if (apply.Store.AppliedIndex == index)
            Record(apply.Shard, node, index, apply.State.Pages.ComputeRootHashInPlace());
    }

    private void Record(ShardId shard, NodeId node, LogIndex index, ulong hash, int checkpoints = 0)
    {
        if (raft.OnPagesHash(shard, node, index.Value, hash))
            Compared += new PagesCompared(1, checkpoints, index.Value);
    }
}
