using RaftQueue.Primitives;

namespace RaftQueue.Checkers;

/// <summary>Checks Raft's safety properties (property P10) during the run. Each check is O(1).</summary>
/// <remarks>
/// There is at most one leader per term. A node votes at most once per term, even across restarts, for as long as it keeps its
/// data directory. Terms never decrease. Committed entries never change, and every leader has them. Two logs with an entry of the
/// same term at the same index are identical up to that index. Equal applied indexes imply equal state hashes and equal pages.
/// </remarks>
public sealed class RaftChecker
{
    private readonly Dictionary<(ShardId, long Term), NodeId> _leaders = [];
    private readonly Dictionary<(ShardId, Incarnation), (long Term, NodeId Vote)> _hardStates = [];
    private readonly Dictionary<(ShardId, long Term, long Index), (ulong Checksum, ulong Before)> _entries = [];
    private readonly Dictionary<(ShardId, long Index), ulong> _committed = [];
    private readonly Dictionary<(ShardId, long Index), ulong> _states = [];
    private readonly Dictionary<(ShardId, long Index), (ulong Hash, NodeId First)> _pages = [];

    public void OnElected(ShardId shard, long term, NodeId node)
    {
        if (_leaders.TryAdd((shard, term), node))
            return;
        Require.That(
            _leaders[(shard, term)] == node,
            $"P10: nodes {_leaders[(shard, term)]} and {node} both lead term {term} of shard {shard}"
        );
    }

    /// <summary>Records a node's hard state (its term and its vote in that term), as seen on its disk or in a message.</summary>
    public void OnHardState(ShardId shard, Incarnation incarnation, NodeId node, long term, NodeId vote)
    {
        (long Term, NodeId Vote) before = _hardStates.GetValueOrDefault((shard, incarnation));
        Require.That(term >= before.Term, $"P10: node {node} went from term {before.Term} back to {term} of shard {shard}");
        bool changed = term == before.Term && !before.Vote.IsNone && !vote.IsNone && vote != before.Vote;
        Require.That(!changed, $"P10: node {node} voted for both {before.Vote} and {vote} in term {term} of shard {shard}");
        if (term == before.Term && vote.IsNone)
            vote = before.Vote;
        _hardStates[(shard, incarnation)] = (term, vote);
    }

    /// <summary>
    /// Records that a node's log contains an entry, given its checksum and the checksum of the preceding entry. Log matching
    /// follows by induction over the index.
    /// </summary>
    public void OnLogEntry(ShardId shard, NodeId node, long term, long index, ulong checksum, ulong checksumBefore)
    {
        if (_entries.TryAdd((shard, term, index), (checksum, checksumBefore)))
            return;
        (ulong Checksum, ulong Before) known = _entries[(shard, term, index)];
        Require.That(
            known.Checksum == checksum,
            $"P10: node {node} has a different entry {index} in term {term} of shard {shard}"
        );
        Require.That(
            known.Before == checksumBefore,
            $"P10: node {node} has a different entry before index {index} in term {term} of shard {shard}"
        );
    }

    public void OnCommitted(ShardId shard, NodeId node, long index, ulong checksum)
    {
        if (_committed.TryAdd((shard, index), checksum))
            return;
        Require.That(
            _committed[(shard, index)] == checksum,
            $"P10: node {node} committed a different entry {index} in shard {shard}"
        );
    }

    /// <summary>Returns the state hash at an index, or null if no node was observed at that index.</summary>
    public ulong? StateAt(ShardId shard, long index) => _states.TryGetValue((shard, index), out ulong hash) ? hash : null;

    public void OnApplied(ShardId shard, NodeId node, long index, ulong stateHash)
    {
        if (_states.TryAdd((shard, index), stateHash))
            return;
        Require.That(
            _states[(shard, index)] == stateHash,
            $"P10: node {node} has a different state hash at index {index} of shard {shard}"
        );
    }

    /// <summary>
    /// Records the hash of all pages of a node's state or checkpoint at an index, and checks it against any hash reported earlier
    /// for that index. An empty node id means that the hash comes from the checker's own replay of the log.
    /// </summary>
    /// <returns>True if the hash was compared with one reported by a different source.</returns>
    public bool OnPagesHash(ShardId shard, NodeId node, long index, ulong hash)
    {
        if (_pages.TryAdd((shard, index), (hash, node)))
            return false;
        (ulong known, NodeId first) = _pages[(shard, index)];
        Require.That(
            known == hash,
            $"P10: {(node.IsNone ? "the replayed log" : $"node {node}")} has different pages at index {index} of shard "
                + $"{shard} than node {first}"
        );
        return first != node;
    }
}
