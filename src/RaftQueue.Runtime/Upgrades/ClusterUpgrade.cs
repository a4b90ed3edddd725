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
        ClusterChangeResult first = await node.ChangeAsync(node.Shards[0], change).ConfigureAwait(false);
        if (first != ClusterChangeResult.Done)
            return new ClusterUpgrade(first, version);
        ClusterChangeResult[] others = await Task.WhenAll(node.Shards.Skip(1).Select(shard => node.ChangeAsync(shard, change)))
            .ConfigureAwait(false);
        bool isDone =
            Array.TrueForAll(others, static result => result == ClusterChangeResult.Done)
            && await CatchUpAsync(node, version).ConfigureAwait(false);
        return new ClusterUpgrade(isDone ? ClusterChangeResult.Done : ClusterChangeResult.InProgress, version);
    }

    /// <summary>Lets this node apply the upgrade, so that its status shows the new version. Returns false if it cannot.</summary>
    private static async Task<bool> CatchUpAsync(Node node, byte version)
    {
        foreach (ShardApply shard in node.Parts.Applies)
        {
            if (shard.Link.Applied.ClusterVersion >= version)
                continue;
            ReadOutcome read = await node.ReadAsync(shard.Shard, ReadConsistency.Linearizable, 0, static (_, _, _) => true)
                .ConfigureAwait(false);
            if (!read.Decided)
                return false;
        }

        return true;
    }
}
