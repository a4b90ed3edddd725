namespace RaftQueue.Client;

/// <summary>A named limit: it holds for all jobs that name it in <see cref="JobSettings.Limits"/>, whatever their queue.</summary>
public sealed record LimitInfo
{
    /// <summary>One that ends in <c>*</c> holds for each name that begins so, each counted by itself; the longest that fits a name counts.</summary>
    public required string Name { get; init; }

    /// <summary>How many of these jobs are leased at once; 0 stops them.</summary>
    public long? Concurrency { get; init; }

    /// <summary>How fast these jobs are leased.</summary>
    public QueueRate? Rate { get; init; }

    public LimitScope Scope { get; init; }

    /// <summary>The permits in use: how many of these jobs are leased now. Null for a name with <c>*</c>.</summary>
    public long? Running { get; init; }
}
