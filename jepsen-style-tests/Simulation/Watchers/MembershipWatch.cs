using System.Runtime.InteropServices;
using RaftQueue.Checkers;
using RaftQueue.Consensus;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.Simulation;

/// <summary>
/// Checks Raft's rules for membership changes (property P10; Raft thesis 4.1, with the fix for single-server changes). The newest
/// membership in a node's log is in effect, committed or not. Only the initial membership may be the first entry of a term. A
/// leader proposes no change until the previous one is committed.
/// </summary>
internal sealed class MembershipWatch(IReadOnlyList<CommittedLog> committed)
{
    private readonly Dictionary<(NodeId, ShardId), Seen> _seen = [];
    private readonly List<LogEntry> _tail = [];

    /// <summary>Called after every step for each running node that did any work.</summary>
    public void Observe(NodeId id, Node node)
    {
        foreach (ShardReplica replica in node.Parts.Replica.Shards)
        {
            RaftNode raft = replica.Raft;
            ref Seen seen = ref CollectionsMarshal.GetValueRefOrAddDefault(_seen, (id, replica.Shard), out _);
            if (seen.Replica != replica)
            {
                // The node has just started. Record where its log ends without reading the entries, because this check could
                // otherwise trigger an injected read error that is meant for the node.
                seen = new Seen(replica, raft.LastIndex, raft.LastTerm, raft.LastIndex);
            }
            else if (seen.Last != raft.LastIndex || seen.Term != raft.LastTerm)
            {
                Check(id, node.Parts.Shared.Wal.Log(replica.Shard), raft, seen.Settled);
                CheckRecord(id, raft, committed[replica.Shard.Value]);
                seen = new Seen(replica, raft.LastIndex, raft.LastTerm, LogIndex.Max(seen.Settled, raft.CommitIndex));
            }
        }
    }

    private void Check(NodeId id, IStoredLog log, RaftNode raft, LogIndex settled)
    {
        LogIndex from = LogIndex.Max(settled.Next, log.FirstIndex);
        LogIndex newest = LogIndex.Zero;
        while (from <= raft.LastIndex)
        {
            _tail.Clear();
            if (log.Read(from, raft.LastIndex, 4 << 20, _tail) == 0)
                break;
            foreach (LogEntry entry in _tail)
            {
                if (entry.Membership is null)
                    continue;
                bool isEarly = raft.Role == Role.Leader && entry.Term == raft.Term && newest > raft.CommitIndex;
                Require.That(
                    !isEarly,
                    $"P10: node {id}: the membership at {entry.Index} follows the one at {newest}, which is not committed"
                );
                newest = entry.Index;
                bool beginsTerm = entry.Index.Value > 1 && log.TermAt(entry.Index.Previous) is { } before && before != entry.Term;
                Require.That(
                    !beginsTerm,
                    $"P10: node {id}: the membership at {entry.Index} is the first entry of term {entry.Term}"
                );
            }

            from = _tail[^1].Index.Next;
        }

        LogIndex inEffect = raft.MembershipIndex;
        // A membership that was loaded from a checkpoint reports the checkpoint's index, which may be higher than that of the
        // newest membership entry.
        bool isCorrect = inEffect == newest || (inEffect > newest && inEffect <= LogIndex.Max(raft.CommitIndex, settled));
        Require.That(
            isCorrect,
            $"P10: node {id}: the membership at {inEffect} is in effect, "
                + $"but the newest in its log up to {raft.LastIndex} is at {newest}"
        );
    }

    /// <summary>
    /// Checks that the node's membership equals the committed one at the same log index. This detects a node that still uses a
    /// membership whose entry was truncated, even if its log has grown past that index since.
    /// </summary>
    private static void CheckRecord(NodeId id, RaftNode raft, CommittedLog committed)
    {
        if (raft.MembershipIndex > raft.CommitIndex || committed.MembershipAt(raft.MembershipIndex) is not { } record)
            return;
        Require.That(
            record.Equals(raft.Membership),
            $"P10: node {id}: the membership in effect at {raft.MembershipIndex} is {raft.Membership}, "
                + $"but the committed one is {record}"
        );
    }

    /// <summary>
    /// The last observed end of a replica's log. Entries up to <see cref="Settled"/> are committed or were present at startup,
    /// and are not checked again.
    /// </summary>
    private readonly record struct Seen(ShardReplica Replica, LogIndex Last, Term Term, LogIndex Settled);
}
