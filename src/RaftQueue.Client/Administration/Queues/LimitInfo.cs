namespace RaftQueue.Client.Administration;

/// <summary>A named limit, which applies to all jobs that list it in <see cref="JobSettings.Limits"/>, in any queue.</summary>
public sealed record LimitInfo
{
    /// <summary>
    /// The name. A name that ends in <c>*</c> applies separately to each name with that prefix. If several match, the longest
    /// wins.
    /// </summary>
    public required string Name { get; init; }

    /// <summary>The maximum number of jobs that are leased concurrently. If it is 0, no jobs are leased.</summary>
    public long? Concurrency { get; init; }

    /// <summary>The maximum rate at which jobs are leased.</summary>
    public QueueRate? Rate { get; init; }

    public LimitScope Scope { get; init; }

    /// <summary>The number of permits in use by leased jobs. Null for a name that ends in <c>*</c>.</summary>
    public long? Running { get; init; }
}
