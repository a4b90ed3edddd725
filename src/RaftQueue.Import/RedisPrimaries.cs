using StackExchange.Redis;

namespace RaftQueue.Import;

/// <summary>Finds the servers that together hold every key of a Redis database.</summary>
internal static class RedisPrimaries
{
    private const int ClusterSlots = 16_384;

    /// <exception cref="IOException">Some keys may be on no connected primary.</exception>
    public static async Task<IServer[]> FindAsync(IConnectionMultiplexer connection)
    {
        IServer[] servers = [.. connection.GetServers().Where(static server => server.IsConnected)];
        if (servers.Any(static server => server.ServerType == ServerType.Sentinel))
            throw new IOException(
                "The Redis server is a Sentinel. Pass the address of the primary, which SENTINEL GET-MASTER-ADDR-BY-NAME returns."
            );
        IServer[] primaries = [.. servers.Where(static server => !server.IsReplica)];
        if (servers.Any(static server => server.ServerType == ServerType.Cluster))
            await CheckSlotsAsync(primaries).ConfigureAwait(false);
        else if (servers.Length == 0)
            throw new IOException("The connection to Redis was lost.");
        else if (primaries.Length == 0)
            throw new IOException("The Redis server is a replica, which may lack recent jobs. Pass the address of its primary.");
        return primaries;
    }

    /// <summary>Asks each primary for its own slots, because only it reports those that are being moved.</summary>
    private static async Task CheckSlotsAsync(IServer[] primaries)
    {
        var slots = new HashSet<int>();
        foreach (IServer primary in primaries)
        {
            ClusterConfiguration? cluster = await primary.ClusterNodesAsync().ConfigureAwait(false);
            foreach (ClusterNode node in cluster?.Nodes.Where(static node => node.IsMyself) ?? [])
            {
                if (node.Raw.Contains("->-", StringComparison.Ordinal) || node.Raw.Contains("-<-", StringComparison.Ordinal))
                    throw new IOException("Redis Cluster is moving slots, so a scan can miss keys. Retry when it has finished.");
                slots.UnionWith(node.Slots.SelectMany(static range => Enumerable.Range(range.From, range.To - range.From + 1)));
            }
        }

        if (slots.Count < ClusterSlots)
            throw new IOException(
                $"Only {slots.Count} of {ClusterSlots} slots of Redis Cluster are on a reachable primary. "
                    + "The import must reach every primary at the address that CLUSTER NODES lists."
            );
    }
}
