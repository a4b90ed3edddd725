using System.Text.Json.Serialization;

namespace RaftQueue.Client;

/// <summary>Returns a leased job to its queue without counting the attempt.</summary>
public sealed record Release(string Token)
{
    [JsonPropertyName("delayMs")]
    public TimeSpan? Delay { get; init; }

    /// <summary>Why the job is released, which is shown as <see cref="Attempt.Reason"/>.</summary>
    public string? Reason { get; init; }

    /// <summary>
    /// Whether the job's handler had begun. A released job that has never begun expires at its original deadline, if it has one.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Started { get; init; }
}
