namespace RaftQueue.Jobs;

/// <summary>What a node needs to compare the quotas of its shards.</summary>
public sealed partial class JobStore
{
    /// <summary>The shard's copy of the quotas, with their usage in this shard. Thread-safe.</summary>
    public QuotaTable Quotas => _state.Quotas.Table;

    /// <summary>Any thread may read this, because it reads only counters. It may then reflect part of an entry.</summary>
    public ShardRoom Room => _state.Room;

    /// <summary>Returns whether the shard has a queue with this name. Thread-safe.</summary>
    public bool HasQueue(ReadOnlySpan<byte> name) => _queues.Exists(name);
}
