using System.Text.Json.Serialization;

namespace RaftQueue.Client.Leases;

/// <summary>
/// Reports that a run succeeded and schedules the same job to run again. Set either <see cref="Delay"/> or <see cref="RunAt"/>.
/// </summary>
public sealed record Reschedule(string Token)
{
    /// <summary>How long from now the next run is due.</summary>
    [JsonPropertyName("delayMs")]
    public TimeSpan? Delay
    {
        get;
        init => field = MillisecondsConverter.ClampDelay(value);
    }

    /// <summary>When the next run is due.</summary>
    public DateTimeOffset? RunAt { get; init; }

    /// <summary>The payload of the next run. Both null and the JSON value <c>null</c> keep the current payload.</summary>
    public JsonText? Payload { get; init; }

    /// <summary>The priority of the next run, or null to keep the current one.</summary>
    public int? Priority { get; init; }

    /// <inheritdoc cref="Ack.Then"/>
    public IReadOnlyList<NewJob>? Then { get; init; }

    /// <inheritdoc cref="Ack.Logs"/>
    public IReadOnlyList<NewLogLine>? Logs { get; init; }

    /// <summary>The messages to drop. The job keeps the others, which are numbered from 0 again.</summary>
    public IReadOnlyList<ReadMessageCount>? ReadMessages { get; init; }
}
