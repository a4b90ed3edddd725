namespace RaftQueue.Client.Administration;

/// <summary>The progress of a purge, redrive or bulk operation.</summary>
public sealed record OperationInfo
{
    public OperationState State { get; init; }

    /// <summary>The number of jobs that have matched so far.</summary>
    public long Matched { get; init; }

    /// <summary>The number of jobs that have been changed so far.</summary>
    public long Changed { get; init; }

    /// <summary>The number of jobs that were left unchanged because another job holds their unique key.</summary>
    public long Skipped { get; init; }
}
