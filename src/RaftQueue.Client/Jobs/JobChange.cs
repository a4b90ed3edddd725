using System.Text.Json.Serialization;

namespace RaftQueue.Client;

/// <summary>Changes to an existing job. Properties that are null are left unchanged.</summary>
public sealed record JobChange
{
    /// <summary>The JSON payload. Cannot be combined with <see cref="PayloadBytes"/>.</summary>
    public JsonText? Payload { get; init; }

    /// <summary>
    /// A binary payload, described by <see cref="ContentType"/>. Cannot be combined with <see cref="Payload"/>.
    /// </summary>
    [JsonPropertyName("payloadBase64")]
    public byte[]? PayloadBytes { get; init; }

    /// <summary>The media type of <see cref="PayloadBytes"/>.</summary>
    public string? ContentType { get; init; }

    /// <summary>The priority from 0 to 9. Higher priorities run first.</summary>
    public int? Priority { get; init; }

    /// <summary>
    /// The time from the arrival of the request until the job is due. Cannot be combined with <see cref="RunAt"/>.
    /// </summary>
    [JsonPropertyName("delayMs")]
    public TimeSpan? Delay
    {
        get;
        init => field = MillisecondsConverter.ClampDelay(value);
    }

    /// <summary>
    /// The time at which the job is due. A time in the past means now. Cannot be combined with <see cref="Delay"/>.
    /// </summary>
    public DateTimeOffset? RunAt { get; init; }

    /// <summary>Replaces all tags of the job.</summary>
    public IReadOnlyList<string>? Tags { get; init; }

    /// <summary>
    /// Whether to clear <see cref="JobInfo.ResumeState"/>, so that the next run repeats all steps. Required with a different
    /// payload if the job has a resume state.
    /// </summary>
    [JsonIgnore]
    public bool ClearResumeState { get; init; }

    /// <summary>Required with a different payload if the job has messages.</summary>
    public MessageHandling? Messages { get; init; }

    /// <summary>If set, the job is only changed if its <see cref="JobInfo.Version"/> has this value.</summary>
    [JsonIgnore]
    public long? IfVersion { get; init; }

    /// <summary>JSON <c>null</c> is the only value that the server accepts.</summary>
    [JsonInclude]
    internal JsonText? ResumeState => ClearResumeState ? default(JsonText) : null;
}
