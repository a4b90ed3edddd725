using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>The outcome of a request to raise the cluster version.</summary>
/// <param name="Result">
/// <see cref="ClusterChangeResult.Done"/> if every shard has the version, <see cref="ClusterChangeResult.Unsupported"/> or
/// <see cref="ClusterChangeResult.NoLeader"/> if nothing changed, and otherwise <see cref="ClusterChangeResult.InProgress"/>.
/// </param>
/// <param name="Version">The requested version, which is the newest that any reachable member supports.</param>
public sealed record ClusterUpgrade(ClusterChangeResult Result, byte Version)
{
    /// <summary>Raises the cluster version. The request is safe to repeat.</summary>
    public static async Task<ClusterUpgrade> RunAsync(Node node)
    {
        ArgumentNullException.ThrowIfNull(node);
        NodeStatus status = node.Status();
        byte version = status
            .Shards.SelectMany(static shard => shard.Members)
            .Select(static member => member.MaxClusterVersion ?? ClusterVersions.None)
            .Append(node.Parts.Shared.Options.MaxClusterVersion)
            .Max();
        var change = new ClusterChange(ClusterChangeKind.Upgrade, NodeId.None) { ClusterVersion = version };
        // Only the first shard decides, so that a rejection means that no shard has changed.
        ClusterChangeResult first = await ChangeAsync(node, node.Shards[0], change).ConfigureAwait(false);
        if (first != ClusterChangeResult.Done)
            return new ClusterUpgrade(first, version);
        ClusterChangeResult[] others = await Task.WhenAll(node.Shards.Skip(1).Select(shard => ChangeAsync(node, shard, change)))
            .ConfigureAwait(false);
        bool isDone = Array.TrueForAll(others, static result => result == ClusterChangeResult.Done);
        return new ClusterUpgrade(isDone ? ClusterChangeResult.Done : ClusterChangeResult.InProgress, version);
    }

    /// <summary>Changes one shard, and lets this node apply the change, so that its status shows the new version.</summary>
    private static async Task<ClusterChangeResult> ChangeAsync(Node node, ShardId shard, ClusterChange change)
    {
        ClusterChangeResult result = await node.ChangeAsync(shard, change).ConfigureAwait(false);
        if (result != ClusterChangeResult.Done)
            return result;
        ReadOutcome read = await node.ReadAsync(shard, ReadConsistency.Linearizable, 0, static (_, _, _) => true)
            .ConfigureAwait(false);
        return read.Decided ? result : ClusterChangeResult.InProgress;
    }
}
