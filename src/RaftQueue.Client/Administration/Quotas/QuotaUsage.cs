namespace RaftQueue.Client.Administration;

/// <summary>What the queues that match a quota's pattern currently store.</summary>
public sealed record QuotaUsage
{
    /// <summary>The number of matching queues.</summary>
    public long Queues { get; init; }

    /// <summary>The size of their jobs, schedules and settings. Finished jobs count until their retention ends.</summary>
    public long Bytes { get; init; }
}
