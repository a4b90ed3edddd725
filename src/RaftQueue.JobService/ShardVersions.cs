using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>Checks the cluster version of shards before a command that needs a newer version is sent.</summary>
internal static class ShardVersions
{
    /// <summary>Returns null if no shard has an older version, or else the read that found one or failed.</summary>
    public static async Task<ReadOutcome?> FindOlderAsync(Node node, IReadOnlyList<ShardId> shards, byte version)
    {
        // A version never decreases, so only a shard that seems too old needs its leader's confirmation.
        foreach (ShardId shard in shards.Where(shard => node.ClusterVersionOf(shard) < version))
        {
            ReadOutcome read = await node.ReadAsync(shard, ReadConsistency.Linearizable, version, static (store, wanted, _) =>
                    store.ClusterVersion >= wanted
                )
                .ConfigureAwait(false);
            if (!read.Found)
                return read;
        }

        return null;
    }
}
