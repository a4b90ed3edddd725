namespace RaftQueue.Client.Administration;

/// <summary>The settings of a quota, which needs at least one maximum.</summary>
public sealed record QuotaSettings
{
    /// <summary>The maximum number of matching queues, or null for no limit.</summary>
    public long? MaxQueues { get; init; }

    /// <summary>The maximum number of bytes that the matching queues store together, or null for no limit.</summary>
    public long? MaxBytes { get; init; }
}
