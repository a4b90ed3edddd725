using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

public sealed class ModelAttempt
{
    public long Number { get; init; }

    public string? Worker { get; init; }

    public long StartedAt { get; set; }

    public long? EndedAt { get; set; }

    public AttemptOutcome Outcome { get; set; }

    /// <summary>The error, or the reason of a release.</summary>
    public string? Error { get; set; }

    /// <summary>The number of consecutive releases that this entry represents.</summary>
    public int Count { get; set; } = 1;
}
