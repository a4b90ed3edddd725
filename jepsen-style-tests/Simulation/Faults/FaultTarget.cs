using System.Globalization;

namespace RaftQueue.Simulation;

/// <summary>
/// The node that a fault applies to: either a fixed node ("n2") or the leader of a shard at the time of the fault ("leader0").
/// </summary>
internal readonly record struct FaultTarget(bool IsLeader, int Number)
{
    private const string LeaderPrefix = "leader";

    public static FaultTarget Node(int number) => new(false, number);

    public static FaultTarget LeaderOf(int shard) => new(true, shard);

    public static FaultTarget Parse(string text) =>
        text.StartsWith(LeaderPrefix, StringComparison.Ordinal)
            ? LeaderOf(int.Parse(text.AsSpan(LeaderPrefix.Length), CultureInfo.InvariantCulture))
            : Node(int.Parse(text.AsSpan(1), CultureInfo.InvariantCulture));

    /// <summary>Returns the node that is currently targeted, or null if the shard has no leader.</summary>
    public SimulatedNode? Resolve(SimulatedCluster cluster)
    {
        if (!IsLeader)
            return cluster[Number];
        SimulatedNode? found = null;
        foreach (SimulatedNode node in cluster.Nodes)
        {
            if (node.Node?.Parts.Replica.Shards[Number].Raft is not { Role: Consensus.Role.Leader } raft)
                continue;
            // A partitioned leader may still consider itself the leader of an older term.
            if (found is null || raft.Term > found.Node!.Parts.Replica.Shards[Number].Raft.Term)
                found = node;
        }

        return found;
    }

    public override string ToString() => IsLeader ? $"{LeaderPrefix}{Number}" : $"n{Number}";
}
