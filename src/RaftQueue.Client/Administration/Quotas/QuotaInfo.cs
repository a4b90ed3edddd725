namespace RaftQueue.Client.Administration;

/// <summary>A bound on what the queues that match a pattern may store together. Every matching quota applies.</summary>
public sealed record QuotaInfo
{
    /// <summary>A queue name, or a prefix followed by <c>*</c>.</summary>
    public required string Pattern { get; init; }

    /// <summary>The maximum number of matching queues, or null for no limit.</summary>
    public long? MaxQueues { get; init; }

    /// <summary>The maximum number of bytes that the matching queues store, or null for no limit.</summary>
    public long? MaxBytes { get; init; }

    /// <summary>The current usage in all shards. It can exceed the quota, because finishing a job is never refused.</summary>
    public required QuotaUsage Used { get; init; }
}
