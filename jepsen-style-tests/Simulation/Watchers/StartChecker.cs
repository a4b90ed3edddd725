using RaftQueue.Checkers;
using RaftQueue.Pages;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Storage;
using RaftQueue.TestKit;

namespace RaftQueue.Simulation;

/// <summary>
/// Checks each start of a node against the prior condition of its disk (property P10). A node may fail to start, report
/// corruption or stop voting only for the reasons that docs/reference/cluster/corruption.md lists.
/// </summary>
internal sealed class StartChecker(CorruptionBudget budget, DiskWatch watch)
{
    /// <summary>
    /// Corrupted checkpoints that a node discarded. A crash can undo the discard, so the node may find the same one again.
    /// </summary>
    private readonly HashSet<(NodeId Node, ShardId Shard, long Index)> _dropped = [];
    private bool _hadIdentity;
    private bool _hadHardState;

    /// <summary>
    /// The number of starts after which the node's recovered log was checked against what it had stored before.
    /// </summary>
    public int Checked { get; private set; }

    /// <summary>The number of checked starts that happened on a corrupted disk.</summary>
    public int Corrupted { get; private set; }

    /// <summary>
    /// The number of starts that were not checked because the log was corrupted in two places, which a node cannot always detect.
    /// </summary>
    public int Unchecked { get; private set; }

    /// <summary>Failed starts, by cause.</summary>
    public SortedDictionary<string, int> Failed { get; } = new(StringComparer.Ordinal);

    /// <summary>
    /// Records whether the disk has an intact identity and hard state. Call this immediately before a start, which may repair
    /// them.
    /// </summary>
    public void BeforeStart(SimulatedNode node)
    {
        _hadIdentity = StoredCopies.HasIdentity(node.Disk);
        _hadHardState = StoredCopies.HasIntactHardState(node.Disk);
    }

    /// <summary>Requires that a failed start has a valid cause. Returns true if the failure is permanent.</summary>
    /// <param name="mayCrash">Whether a crash was scheduled for one of the node's disk operations.</param>
    public bool CheckFailure(SimulatedNode node, Exception exception, bool mayCrash)
    {
        string? reason = null;
        for (Exception? at = exception; at is not null && reason is null; at = at.InnerException)
            reason = ReasonOf(node, at, mayCrash);
        Require.That(
            reason is not null,
            $"P10: node {node.Id} failed to start, and its disk gives no reason for that: {exception}"
        );
        RunTally.Count(Failed, reason!);
        return exception.InnerException is StorageCorruptedException;
    }

    /// <summary>
    /// Checks a node that has started successfully. Returns true if the node reports that it lost its stored term and vote, and
    /// therefore does not participate in Raft.
    /// </summary>
    public bool CheckSuccess(SimulatedNode node)
    {
        bool wasCorrupted = node.CorruptedParts != CorruptedParts.None;
        RequireIntactCheckpoints(node);
        bool lostHardState = CheckHardState(node);
        watch.CheckHardStateAfterStart(node);
        if (budget.IsLogCorruptedTwice(node))
        {
            Unchecked++;
        }
        else
        {
            watch.OnStart(node);
            Checked++;
            if (wasCorrupted)
                Corrupted++;
        }

        // From now on, the node can encounter injected corruption only in its checkpoints, because startup read the entire log
        // and rewrote the copies of the identity and hard state.
        node.CorruptedParts = StoredCopies.CorruptionOn(node.Disk) & CorruptedParts.Checkpoints;
        return lostHardState;
    }

    /// <summary>
    /// Returns whether injected faults explain a missing checkpoint page on this node: a checkpoint was corrupted, or a read
    /// failed in the current process.
    /// </summary>
    public static bool MayLackPages(SimulatedNode node) =>
        node.HasFailedToRead || node.CorruptedParts.HasFlag(CorruptedParts.Checkpoints);

    private string? ReasonOf(SimulatedNode node, Exception exception, bool mayCrash) =>
        exception switch
        {
            SimulatedCrashException when mayCrash => "a crash during startup",
            UnsupportedVersionException when node.InstalledRelease < Releases.New => "an unsupported cluster version",
            DiskException when node.HasFailed => "a disk error",
            DiskException when node.Disk.CapacityBytes is not null => "a full disk",
            StorageCorruptedException when !_hadIdentity && node.CorruptedParts.HasFlag(CorruptedParts.Identity) =>
                "both copies of the identity corrupted",
            _ => null,
        };

    /// <summary>
    /// Requires that a started node reports a corrupt checkpoint only if a fault was injected into it. A crash is no excuse,
    /// because a checkpoint's pages are synced before the superblock that references them.
    /// </summary>
    private void RequireIntactCheckpoints(SimulatedNode node)
    {
        bool mayLack = MayLackPages(node);
        foreach (ShardReplica shard in node.Node!.Parts.Replica.Shards)
        {
            foreach (CheckpointCorruption corruption in node.Node.Parts.Files[shard.Shard].Corruptions)
            {
                if (corruption.CheckpointIndex is not { } index)
                    continue;
                if (mayLack)
                    _dropped.Add((node.Id, shard.Shard, index));
                Require.That(
                    _dropped.Contains((node.Id, shard.Shard, index)),
                    $"P10: after node {node.Id} started, its shard {shard.Shard} has a corrupted checkpoint although no "
                        + $"fault was injected: {corruption}"
                );
            }
        }
    }

    /// <summary>
    /// Checks the hard state (term and vote) that a node recovered at startup. Returns true if the node lost it for a legitimate
    /// reason, such as having no intact copy.
    /// </summary>
    private bool CheckHardState(SimulatedNode node)
    {
        List<RecoveredShard> found =
        [
            .. node.Node!.Parts.Replica.Shards.Select(shard => node.Node.Parts.Shared.Wal.Recovered(shard.Shard)),
        ];
        bool lostHardState = found.Exists(shard => shard.HardState is null);
        bool isLogEmpty =
            node.CorruptedParts.HasFlag(CorruptedParts.Log) && found.TrueForAll(shard => shard.LastIndex == LogIndex.Zero);
        Require.That(
            !lostHardState || !_hadHardState || isLogEmpty,
            $"P10: node {node.Id} lost its term and vote although a copy was intact"
        );
        Require.That(
            lostHardState || _hadHardState || !_hadIdentity,
            $"P10: node {node.Id} would vote although no copy of its term and vote was intact"
        );
        Require.That(
            !lostHardState || !budget.IsIntact(node),
            $"P10: node {node.Id} lost its term and vote although no disk fault was injected"
        );
        bool mayReport = lostHardState || node.CorruptedParts.HasFlag(CorruptedParts.Log) || node.HasFailedToRead;
        string? report = found.Find(shard => shard.CorruptionReport is not null)?.CorruptionReport;
        Require.That(
            report is null || mayReport,
            $"P10: node {node.Id} reports a corrupted log although no fault was injected: {report}"
        );
        return lostHardState;
    }
}
