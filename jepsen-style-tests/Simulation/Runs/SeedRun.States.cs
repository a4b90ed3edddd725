using RaftQueue.Primitives;

namespace RaftQueue.Simulation;

/// <summary>The final phase of a run in which a bit flipped in a node's state.</summary>
internal sealed partial class SeedRun
{
    /// <summary>
    /// The time limit for all nodes to reach the same state after a bit flip. It covers the 30 s that nodes wait for a majority
    /// to decide which state is correct, a restart, another comparison of states and a checkpoint transfer.
    /// </summary>
    private const long SettleMs = 120_000;

    private const long CheckpointIntervalMicroseconds = 2_000_000;

    /// <summary>
    /// Heals all faults and requires that every node converges on the state that the log produces, with no intervention other
    /// than restarting nodes that stop (properties P10 and P11). Nodes compare states at checkpoints, which are forced here
    /// because there is no load.
    /// </summary>
    private void SettleStates()
    {
        _faults.HealAll();
        (long checkpointAt, long unsettledAt) = (Now, Now);
        _cluster.RunUntil(
            () =>
            {
                bool run = _faults.StartHealed();
                _faults.RestoreMembers();
                if (!run || _cluster.Nodes.Exists(node => !node.Node!.IsReady || _cluster.CorruptedStates.Has(node.Id)))
                    unsettledAt = Now;
                // A node doubts its checkpoint only after two comparisons, which are a second apart.
                if (Now - unsettledAt >= 3_000_000)
                    return true;
                if (Now < checkpointAt)
                    return false;
                checkpointAt = Now + CheckpointIntervalMicroseconds;
                for (int shard = 0; shard < Plan.Shards; shard++)
                    _cluster.Leader(shard)?.Node!.Parts.Replica.Post(new ForceCheckpointPosition(new ShardId((ushort)shard)));
                return false;
            },
            "every node has the state that the log produces",
            SettleMs,
            20
        );
        _faults.Budget.Observe();
        Tally.StatesCorrupted++;
        Tally.NodesOutvoted += _cluster.CorruptedStates.Outvoted;
        Tally.NodesReplayed += _cluster.CorruptedStates.Replayed;
    }
}
