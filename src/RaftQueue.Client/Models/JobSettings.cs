using System.Text.Json.Serialization;

namespace RaftQueue.Client;

/// <summary>What a job is told beside its payload: by who enqueues it (<see cref="NewJob"/>), or by its queue (<see cref="JobDefaults"/>).</summary>
public abstract record JobSettings
{
    /// <summary>What kind of job it is, at most 128 characters.</summary>
    public string? Type { get; init; }

    /// <summary>0 to 9, higher first.</summary>
    public int? Priority { get; init; }

    /// <summary>How long from the request's arrival until the job is due. Excludes <see cref="NewJob.RunAt"/>.</summary>
    [JsonPropertyName("delayMs")]
    public TimeSpan? Delay { get; init; }

    /// <summary>Jobs of one group run one at a time, in the order in which they became due.</summary>
    public string? Group { get; init; }

    /// <summary>
    /// Named limits, at most 8, such as <c>stripe</c> or <c>customer:42</c>: the job starts when each of them has room. They are set with
    /// <see cref="RaftQueueClient.PutLimitAsync"/>; a name without a setting limits nothing. In a queue's defaults, they apply at
    /// lease time to all jobs of the queue, in addition to each job's own.
    /// </summary>
    public IReadOnlyList<string>? Limits { get; init; }

    /// <summary>Attempts before the job is dead.</summary>
    public int? MaxAttempts { get; init; }

    public RetryOptions? Retry { get; init; }

    /// <summary>Not leased within this time of being due, the job dies.</summary>
    [JsonPropertyName("expireAfterMs")]
    public TimeSpan? ExpireAfter { get; init; }

    /// <summary>The longest run of one attempt.</summary>
    [JsonPropertyName("timeoutMs")]
    public TimeSpan? Timeout { get; init; }

    /// <summary>How long a succeeded or cancelled job stays readable.</summary>
    [JsonPropertyName("keepMs")]
    public TimeSpan? Keep { get; init; }

    /// <summary>How long a dead job stays readable.</summary>
    [JsonPropertyName("keepDeadMs")]
    public TimeSpan? KeepDead { get; init; }

    /// <summary>Strings to find the job by.</summary>
    public IReadOnlyList<string>? Tags { get; init; }

    /// <summary>Strings that are handed to the worker.</summary>
    public IReadOnlyDictionary<string, string>? Headers { get; init; }

    /// <summary>What <see cref="NewJob.PayloadBytes"/> are.</summary>
    public string? ContentType { get; init; }
}
