namespace RaftQueue.Client.Models;

/// <summary>
/// A named rate or concurrency limit that is exhausted, and therefore keeps ready jobs of a queue from being leased.
/// </summary>
public sealed record HoldingLimit
{
    /// <summary>
    /// The name of the limit as it appears in a job's settings, such as <c>customer:42</c>, not the pattern that matches it.
    /// </summary>
    public required string Limit { get; init; }

    /// <summary>
    /// The number of ready jobs that need the limit. A job that needs several exhausted limits counts for each.
    /// </summary>
    public long Jobs { get; init; }
}
