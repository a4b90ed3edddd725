using System.Text.Json.Serialization;

namespace RaftQueue.Client;

/// <summary>
/// The settings of a job, which come from its producer (<see cref="NewJob"/>) or from its queue (<see cref="JobDefaults"/>).
/// </summary>
public abstract record JobSettings
{
    /// <summary>The job type, at most 128 characters.</summary>
    public string? Type { get; init; }

    /// <summary>The priority from 0 to 9. Higher priorities run first.</summary>
    public int? Priority { get; init; }

    /// <summary>
    /// The time from the arrival of the request until the job is due. A negative delay means now. Cannot be combined with
    /// <see cref="NewJob.RunAt"/>.
    /// </summary>
    [JsonPropertyName("delayMs")]
    public TimeSpan? Delay
    {
        get;
        init => field = MillisecondsConverter.ClampDelay(value);
    }

    /// <summary>The job's group. Jobs in the same group run one at a time, in the order in which they became due.</summary>
    public string? Group { get; init; }

    /// <summary>
    /// Up to 8 named limits, such as <c>stripe</c> or <c>customer:42</c>. The job starts when each of them has a free permit.
    /// Limits are configured with <see cref="RaftQueueAdministrationClient.PutLimitAsync"/>, and a name that is not configured
    /// has no effect. In a queue's defaults, they apply at lease time to all jobs of the queue, in addition to each job's own.
    /// </summary>
    public IReadOnlyList<string>? Limits { get; init; }

    /// <summary>The maximum number of attempts before the job is dead.</summary>
    public int? MaxAttempts { get; init; }

    public RetryOptions? Retry { get; init; }

    /// <summary>The job dies if it is not leased within this time after becoming due.</summary>
    [JsonPropertyName("expireAfterMs")]
    public TimeSpan? ExpireAfter { get; init; }

    /// <summary>The maximum duration of one attempt.</summary>
    [JsonPropertyName("timeoutMs")]
    public TimeSpan? Timeout { get; init; }

    /// <summary>How long the job is retained after it succeeds or is cancelled.</summary>
    [JsonPropertyName("keepMs")]
    public TimeSpan? Keep { get; init; }

    /// <summary>
    /// How long the job is retained after it dies, or succeeds with unread messages. By default, a job that failed stays until it
    /// is retried or deleted, and one that expired stays for 14 days.
    /// </summary>
    [JsonPropertyName("keepDeadMs")]
    public TimeSpan? KeepDead { get; init; }

    /// <summary>Tags that can be used to search for the job.</summary>
    public IReadOnlyList<string>? Tags { get; init; }

    /// <summary>Metadata that is passed to the worker.</summary>
    public IReadOnlyDictionary<string, string>? Headers { get; init; }

    /// <summary>The media type of <see cref="NewJob.PayloadBytes"/>.</summary>
    public string? ContentType { get; init; }
}
