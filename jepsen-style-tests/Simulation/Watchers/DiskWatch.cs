using System.Buffers.Binary;
using System.Runtime.InteropServices;
using RaftQueue.Checkers;
using RaftQueue.Pages;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.TestKit;

namespace RaftQueue.Simulation;

/// <summary>
/// Checks what a node considers durable against what its simulated disk would keep after a power loss (property P10).
/// </summary>
/// <remarks>
/// Entries that count as durable must be synced. So must a term and a vote before they are sent to any node, and every page that
/// a checkpoint's superblock references before the superblock is written. Stored data must still be present after a restart.
/// docs/internals/formats.md describes the file layout.
/// </remarks>
internal sealed class DiskWatch
{
    private const int MaxEntries = 16;

    private readonly SimulatedCluster _cluster;
    private readonly LogDurabilityChecker _stored = new();
    private readonly Dictionary<(NodeId, ShardId), Seen> _seen = [];
    private readonly Dictionary<(Incarnation, ShardId), (Term Term, NodeId Vote)> _sentHardStates = [];
    private readonly Dictionary<(NodeId, string Path, int Place), IReadOnlySet<long>> _unsyncedAtSuperblock = [];
    private readonly Dictionary<CheckpointFile, CheckpointState> _newest = [];

    public DiskWatch(SimulatedCluster cluster)
    {
        _cluster = cluster;
        foreach (SimulatedNode node in cluster.Nodes)
            Attach(node);
    }

    /// <summary>Checks a running node after each step in which it did any work.</summary>
    /// <param name="hasCheckpoint">Whether the node may have a new checkpoint.</param>
    public void Check(SimulatedNode node, Node running, bool hasCheckpoint)
    {
        bool grew = false;
        foreach (ShardReplica replica in running.Parts.Replica.Shards)
        {
            ref Seen seen = ref CollectionsMarshal.GetValueRefOrAddDefault(_seen, (node.Id, replica.Shard), out _);
            if (seen.Replica != replica)
            {
                Attach(node);
                seen = new Seen(replica, LogIndex.Zero, LogIndex.Zero);
            }

            if (hasCheckpoint)
                CheckCheckpoint(node, running.Parts.Files[replica.Shard], running, replica.Shard);
            LogIndex durable = replica.Raft.DurableIndex;
            if (replica.Raft.Effects.LogRestart is not null || durable == seen.Durable)
                continue;
            // With `Durability.QuorumMemory`, a node reports an entry as durable once it is written, even before it is synced. So
            // do not check that such entries were synced, and do not treat a later log batch as proof of a sync.
            bool isWritten = running.Parts.Shared.Options.Durability == Durability.QuorumMemory;
            bool isFirst = seen.Durable == LogIndex.Zero;
            grew |= !isWritten && CheckEntries(node, running, replica.Shard, seen.Durable, durable) && !isFirst;
            seen = seen with { Durable = durable };
        }

        RecordStored(node, running, grew);
    }

    /// <summary>Checks that the sender of a message has synced its term, and its vote if any, to disk.</summary>
    public void OnMessageSent(NodeId from, Incarnation incarnation, ShardId shard, Term term, NodeId vote)
    {
        if (!_sentHardStates.TryGetValue((incarnation, shard), out (Term Term, NodeId Vote) known))
            known = default;
        if (known.Term == term && (vote.IsNone || vote == known.Vote))
            return;
        SimulatedNode node = _cluster[from.Value];
        foreach (string path in StoredCopies.HardStates)
        {
            (Term Term, NodeId Vote)? held = ReadHardState(node.Disk, path, shard);
            bool has = held is { } copy && (copy.Term > term || (copy.Term == term && (vote.IsNone || copy.Vote == vote)));
            Require.That(
                has || node.Disk.CorruptedFiles().Contains(path),
                $"P10: node {from} sends a message in term {term} of shard "
                    + $"{shard}{(vote.IsNone ? "" : $" and votes for {vote}")}, but the medium has "
                    + $"{(held is null ? "no intact copy" : $"term {held.Value.Term} and vote {held.Value.Vote}")} in {path}"
            );
        }

        _sentHardStates[(incarnation, shard)] = (term, vote.IsNone && known.Term == term ? known.Vote : vote);
    }

    /// <summary>Checks that a node that has just started either has the entries that it had stored or does not vote.</summary>
    public void OnStart(SimulatedNode node)
    {
        foreach (ShardReplica shard in node.Node!.Parts.Replica.Shards)
            _stored.OnStart(
                shard.Shard,
                node.Node.Parts.Shared.Incarnation,
                node.Id,
                shard.Raft.LastIndex.Value,
                shard.Raft.CanVote
            );
    }

    /// <summary>
    /// Checks that a node that has just started either retains every term and vote that it has sent, or reports that it lost its
    /// hard state.
    /// </summary>
    public void CheckHardStateAfterStart(SimulatedNode node)
    {
        Incarnation incarnation = node.Node!.Parts.Shared.Incarnation;
        foreach (ShardReplica replica in node.Node.Parts.Replica.Shards)
        {
            if (node.Node.Parts.Shared.Wal.Recovered(replica.Shard).HardState is not { } held)
                continue;
            if (!_sentHardStates.TryGetValue((incarnation, replica.Shard), out (Term Term, NodeId Vote) sent))
                continue;
            bool keeps = held.Term > sent.Term || (held.Term == sent.Term && (sent.Vote.IsNone || held.Vote == sent.Vote));
            Require.That(
                keeps,
                $"P10: node {node.Id} had sent term {sent.Term} and vote {sent.Vote} in shard {replica.Shard}, "
                    + $"but starts with term {held.Term} and vote {held.Vote}"
            );
        }
    }

    private static (Term Term, NodeId Vote)? ReadHardState(FakeDisk disk, string path, ShardId shard)
    {
        byte[] newest = StoredCopies.NewestHardState(disk.ReadMedium(path, (int)(disk.LengthOf(path) ?? 0)));
        if (newest.Length == 0)
            return null;
        ReadOnlySpan<byte> row = newest.AsSpan(StoredCopies.HardStateHeader + (shard.Value * StoredCopies.HardStateRow));
        return (
            new Term(BinaryPrimitives.ReadInt64LittleEndian(row)),
            new NodeId(BinaryPrimitives.ReadInt32LittleEndian(row[8..]))
        );
    }

    private void Attach(SimulatedNode node)
    {
        FakeDisk disk = node.Disk;
        foreach ((NodeId, string, int) old in _unsyncedAtSuperblock.Keys.Where(key => key.Item1 == node.Id).ToList())
            _unsyncedAtSuperblock.Remove(old);
        disk.OnWrite = (path, offset) =>
        {
            int location = (int)(offset / PageStore.PageSize);
            if (location < Superblock.SlotCount && path.EndsWith("/checkpoint", StringComparison.Ordinal))
                _unsyncedAtSuperblock[(node.Id, path, location)] = disk.UnsyncedPages(path);
        };
    }

    /// <summary>
    /// Checks that the newest entries after <c>from</c> through <c>to</c>, which the node considers durable, are synced to disk.
    /// Returns whether the log still holds any of them.
    /// </summary>
    private static bool CheckEntries(SimulatedNode node, Node running, ShardId shard, LogIndex from, LogIndex to)
    {
        bool found = false;
        for (long at = Math.Max(from.Value + 1, to.Value - MaxEntries + 1); at <= to.Value; at++)
        {
            if (running.Parts.Shared.Wal.LocationOf(shard, new LogIndex(at)) is not { } location)
                continue;
            bool isDurable = location.Path is not null && node.Disk.IsDurable(location.Path, location.Offset, location.Bytes);
            Require.That(
                isDurable,
                $"P10: node {node.Id} considers entry {at} of shard {shard} durable, "
                    + $"but the medium does not have it at {location}"
            );
            found = true;
        }

        return found;
    }

    /// <summary>
    /// Records the entries that the node must either recover or report as corrupt at every later start. These are the entries
    /// followed on disk by proof that they were synced: a log record that marks the sync, or the header of a later durable batch
    /// of writes.
    /// </summary>
    private void RecordStored(SimulatedNode node, Node running, bool grew)
    {
        bool isMarked = running.Parts.Shared.Wal.IsMarked;
        if (!isMarked && !grew)
            return;
        foreach (ShardReplica replica in running.Parts.Replica.Shards)
        {
            ref Seen seen = ref CollectionsMarshal.GetValueRefOrAddDefault(_seen, (node.Id, replica.Shard), out _);
            LogIndex proven =
                isMarked ? replica.Raft.DurableIndex
                : grew ? seen.Before
                : LogIndex.Zero;
            if (proven > LogIndex.Zero)
                _stored.OnStored(
                    replica.Shard,
                    running.Parts.Shared.Incarnation,
                    LogIndex.Min(proven, replica.Raft.CommitIndex).Value
                );
            if (grew)
                seen = seen with { Before = seen.Durable };
        }
    }

    private void CheckCheckpoint(SimulatedNode node, CheckpointFile file, Node running, ShardId shard)
    {
        if (file.NewestState is not { } newest || _newest.GetValueOrDefault(file) == newest)
            return;
        _newest[file] = newest;
        string path = running.Parts.Shared.Options.DataDirectory + $"/shard-{shard.Value}/checkpoint";
        if (!_unsyncedAtSuperblock.TryGetValue((node.Id, path, newest.SuperblockSlot), out IReadOnlySet<long>? unsynced))
            return;
        long? missing = unsynced.Where(page => newest.Map.Contains((uint)page)).Select(page => (long?)page).FirstOrDefault();
        Require.That(
            missing is null,
            $"P10: node {node.Id} wrote the superblock of shard {shard} at {newest.Superblock.Info.Index} before slot "
                + $"{missing} was on the medium"
        );
    }

    /// <summary>The most recent observation of a replica.</summary>
    /// <param name="Replica">The replica of the node's current process.</param>
    /// <param name="Durable">The last durable log index at that observation.</param>
    /// <param name="Before">
    /// The value of <c>Durable</c> before the latest batch of log writes was synced. That batch's header records that the entries
    /// up to this index were already synced.
    /// </param>
    private readonly record struct Seen(ShardReplica Replica, LogIndex Durable, LogIndex Before);
}
