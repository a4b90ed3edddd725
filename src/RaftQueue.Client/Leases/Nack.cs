using System.Text.Json.Serialization;

namespace RaftQueue.Client.Leases;

/// <summary>Reports that an attempt failed.</summary>
public sealed record Nack(string Token, string? Error = null)
{
    /// <summary>The exact delay before the retry, or null to use the job's backoff.</summary>
    [JsonPropertyName("delayMs")]
    public TimeSpan? Delay
    {
        get;
        init => field = MillisecondsConverter.ClampDelay(value);
    }

    /// <summary>If true, the job fails permanently, even if attempts remain.</summary>
    public bool? Dead { get; init; }

    /// <inheritdoc cref="Ack.Then"/>
    public IReadOnlyList<NewJob>? Then { get; init; }

    /// <summary>If true, <see cref="Then"/> is enqueued only if this nack makes the job dead.</summary>
    public bool? ThenOnlyIfDead { get; init; }

    /// <inheritdoc cref="Ack.Logs"/>
    public IReadOnlyList<NewLogLine>? Logs { get; init; }

    /// <inheritdoc cref="Extend.ResumeState"/>
    public JsonText? ResumeState { get; init; }

    /// <inheritdoc cref="Extend.ResumeSequence"/>
    public long? ResumeSequence { get; init; }

    /// <inheritdoc cref="Extend.Progressed"/>
    public bool? Progressed { get; init; }

    /// <inheritdoc cref="Extend.ResumePatch"/>
    [JsonInclude]
    internal JsonText? ResumePatch { get; init; }

    [JsonInclude]
    internal long? ResumeBase { get; init; }
}
