using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Http;

namespace RaftQueue.Server.Administration;

/// <summary>Rejects requests for a feature that the cluster version does not have yet.</summary>
internal static class ClusterVersionCheck
{
    /// <summary>
    /// Returns null if every shard has at least this version, and otherwise the problem to report. All shards are checked,
    /// because a command can cause a message to any of them.
    /// </summary>
    /// <param name="feature">What needs the version, as the singular subject of a sentence.</param>
    /// <param name="only">The one shard to check, for a command that causes no message.</param>
    public static async Task<Problem?> RequireAsync(RequestContext context, byte version, string feature, ShardId? only = null)
    {
        Node node = context.Server.Node;
        string advice = context.Server.Options.IsEmbedded
            ? "Call RaftQueueClient.Administration.UpgradeClusterAsync() to raise the embedded node's version."
            : "Update all nodes, then run 'raftqueue cluster upgrade'.";
        // A version never decreases, so only a shard that seems too old needs its leader's confirmation.
        foreach (ShardId shard in node.Shards.Where(shard => shard == (only ?? shard) && node.ClusterVersionOf(shard) < version))
        {
            ReadOutcome read = await node.ReadAsync(shard, ReadConsistency.Linearizable, version, static (store, wanted, _) =>
                store.ClusterVersion >= wanted
            );
            if (!read.Decided)
                return Outcomes.NotApplied(NotAppliedReason.NoLeader);
            if (!read.Found)
                return new Problem(ProblemCode.UpgradeRequired, $"{feature} requires cluster version {version}. {advice}");
        }

        return null;
    }
}
