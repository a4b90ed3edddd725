using RaftQueue.Checkers;
using RaftQueue.Pages;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Storage;
using RaftQueue.TestKit;

namespace RaftQueue.Simulation;

/// <summary>
/// Checks P10 for node starts. It inspects the disk before a start to determine what the node may report about it, and whether it
/// may fail to start or stop voting. The only valid reasons are those listed for disk corruption in docs/consistency.md.
/// </summary>
internal sealed class StartJudge(DamageBudget budget, DiskWatch watch)
{
    /// <summary>
    /// Corrupted checkpoints that a node discarded. A crash can undo the discard, so the node may find the same one again.
    /// </summary>
    private readonly HashSet<(NodeId Node, ShardId Shard, long Index)> _dropped = [];
    private bool _hadIdentity;
    private bool _hadPromises;

    /// <summary>Starts that were checked against everything the node had stored.</summary>
    public int Judged { get; private set; }

    /// <summary>The checked starts that happened on a corrupted disk.</summary>
    public int Damaged { get; private set; }

    /// <summary>
    /// Starts that were not checked because the log was corrupted in two places, possibly a sync mark and the data that it
    /// covers.
    /// </summary>
    public int Excused { get; private set; }

    /// <summary>Failed starts, by cause.</summary>
    public SortedDictionary<string, int> Failed { get; } = new(StringComparer.Ordinal);

    /// <summary>Called immediately before a start.</summary>
    public void Begins(SimulatedNode node)
    {
        _hadIdentity = StoredCopies.HasIdentity(node.Disk);
        _hadPromises = StoredCopies.HasPromises(node.Disk);
    }

    /// <summary>Requires that a failed start has a valid cause. Returns true if the failure is permanent.</summary>
    /// <param name="mayCrash">Whether a crash was scheduled for one of the node's disk operations.</param>
    public bool Fails(SimulatedNode node, Exception exception, bool mayCrash)
    {
        string? why = null;
        for (Exception? at = exception; at is not null && why is null; at = at.InnerException) why = ReasonOf(node, at, mayCrash);
        Require.That(why is not null, $"P10: node {node.Id} failed to start, and its disk gives no reason for that: {exception}");
        RunTally.Count(Failed, why!);
        return exception.InnerException is StorageDamagedException;
    }

    /// <summary>
    /// Checks a node that has started. Returns true if it reports that it lost its term and vote, and therefore does not
    /// participate.
    /// </summary>
    public bool Succeeds(SimulatedNode node)
    {
        bool wasDamaged = node.Damaged != DamagedParts.None;
        HasWholeCheckpoints(node);
        bool forgot = HasPromises(node);
        watch.KeepsPromises(node);
        if (budget.IsLogDamagedTwice(node))
        {
            Excused++;
        }
        else
        {
            watch.Starts(node);
            Judged++;
            if (wasDamaged) Damaged++;
        }

        // Startup read the entire log and rewrote the redundant copies of the other files.
        node.Damaged = StoredCopies.DamageOn(node.Disk) & DamagedParts.Checkpoints;
        return forgot;
    }

    /// <summary>An unreadable page counts as missing until the process ends.</summary>
    public static bool MayLackPages(SimulatedNode node) => node.HasFailedToRead || node.Damaged.HasFlag(DamagedParts.Checkpoints);

    private string? ReasonOf(SimulatedNode node, Exception exception, bool mayCrash) => exception switch
    {
        SimulatedCrashException when mayCrash => "a crash during startup",
        DiskException when node.HasFailed => "a disk error",
        DiskException when node.Disk.CapacityBytes is not null => "a full disk",
        StorageDamagedException when !_hadIdentity && node.Damaged.HasFlag(DamagedParts.Identity) => "both copies of the identity corrupted",
        _ => null,
    };

    /// <summary>
    /// A crash may tear a superblock, but everything that an intact superblock references was durable before it.
    /// </summary>
    private void HasWholeCheckpoints(SimulatedNode node)
    {
        bool mayLack = MayLackPages(node);
        foreach (ShardReplica shard in node.Node!.Parts.Replica.Shards)
        {
            foreach (CheckpointDamage damage in node.Node.Parts.Files[shard.Shard].Damage)
            {
                if (damage.CheckpointIndex is not { } index) continue;
                if (mayLack) _dropped.Add((node.Id, shard.Shard, index));
                Require.That(
                    _dropped.Contains((node.Id, shard.Shard, index)),
                    $"P10: after node {node.Id} started, its shard {shard.Shard} has a corrupted checkpoint although no fault was injected: {damage}");
            }
        }
    }

    /// <summary>Checks the recovered hard state. Returns true if the node legitimately lost it.</summary>
    private bool HasPromises(SimulatedNode node)
    {
        List<RecoveredShard> found = [.. node.Node!.Parts.Replica.Shards.Select(shard => node.Node.Parts.Shared.Wal.Recovered(shard.Shard))];
        bool forgot = found.Exists(shard => shard.HardState is null);
        bool lacksLog = node.Damaged.HasFlag(DamagedParts.Log) && found.TrueForAll(shard => shard.LastIndex == LogIndex.Zero);
        Require.That(!forgot || !_hadPromises || lacksLog, $"P10: node {node.Id} lost its term and vote although a copy was intact");
        Require.That(forgot || _hadPromises || !_hadIdentity, $"P10: node {node.Id} would vote although no copy of its term and vote was intact");
        Require.That(!forgot || !budget.IsIntact(node), $"P10: node {node.Id} lost its term and vote although no disk fault was injected");
        bool mayReport = forgot || node.Damaged.HasFlag(DamagedParts.Log) || node.HasFailedToRead;
        string? report = found.Find(shard => shard.DamageReport is not null)?.DamageReport;
        Require.That(report is null || mayReport, $"P10: node {node.Id} reports a corrupted log although no fault was injected: {report}");
        return forgot;
    }
}
