namespace RaftQueue.Client.Administration;

/// <summary>The scope of a named limit in a cluster with several shards.</summary>
public enum LimitScope
{
    /// <summary>A value from a newer server. A request that contains it is rejected with <c>invalid_request</c>.</summary>
    Unknown = -1,

    /// <summary>The limit is shared by all shards. The shards coordinate before a job starts, which adds latency.</summary>
    Cluster,

    /// <summary>The limit applies separately to the queues of each shard.</summary>
    Shard,
}
