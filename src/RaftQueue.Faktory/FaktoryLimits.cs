namespace RaftQueue.Faktory;

/// <summary>The size limits for Faktory clients, which come from the node's settings.</summary>
public sealed record FaktoryLimits
{
    /// <summary>The maximum size of a job's <c>args</c>, as JSON text.</summary>
    public required int ArgumentBytes { get; init; }

    /// <summary>The maximum length of a PUSHB line.</summary>
    public required int BatchBytes { get; init; }

    /// <summary>The maximum number of jobs that are enqueued atomically.</summary>
    public required int BatchJobs { get; init; }
}
