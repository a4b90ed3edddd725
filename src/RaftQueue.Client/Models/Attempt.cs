namespace RaftQueue.Client.Models;

/// <summary>One attempt to run a job.</summary>
public sealed record Attempt
{
    /// <summary>The attempt number, starting at 1.</summary>
    [System.Text.Json.Serialization.JsonPropertyName("attempt")]
    public int Number { get; init; }

    public string? Worker { get; init; }

    public DateTimeOffset StartedAt { get; init; }

    public DateTimeOffset? EndedAt { get; init; }

    /// <summary>The outcome of the attempt, such as <c>running</c>, <c>succeeded</c> or <c>failed</c>.</summary>
    public string? Outcome { get; init; }

    public string? Error { get; init; }

    /// <summary>The reason that the worker gave for a release.</summary>
    public string? Reason { get; init; }

    /// <summary>
    /// The number of consecutive releases that this entry represents, or null for any other outcome. <see cref="StartedAt"/> is
    /// that of the first release, and the other members describe the latest.
    /// </summary>
    public int? Count { get; init; }
}
