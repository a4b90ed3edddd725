using System.Text.Json.Serialization;

namespace RaftQueue.Client.Administration;

/// <summary>A queue with its settings and counts.</summary>
public sealed record QueueInfo
{
    public required string Name { get; init; }

    public bool Paused { get; init; }

    // Source-generated deserialization sets omitted properties to null, overriding their initializers.
    public QueueSettings Settings
    {
        get;
        init => field = value ?? new();
    } = new();

    /// <summary>
    /// Whether <see cref="Settings"/> omits the default headers, because the token may not read payloads. Storing the settings
    /// with that token keeps the headers.
    /// </summary>
    public bool PayloadHidden { get; init; }

    public JobCounts Counts { get; init; } = new();

    /// <summary>The number of scheduled jobs that are waiting for a retry after a failed attempt.</summary>
    public long Retrying { get; init; }

    /// <summary>The number of ordered groups that wait at a dead job. See <see cref="OnDead.Hold"/>.</summary>
    public long HeldGroups { get; init; }

    /// <summary>The number of succeeded jobs that have <see cref="JobInfo.UnreadMessages"/>.</summary>
    public long JobsWithUnreadMessages { get; init; }

    /// <summary>
    /// How long the oldest ready job has waited, including jobs that a limit holds back. Null if no job is ready.
    /// </summary>
    [JsonPropertyName("oldestReadyAgeMs")]
    public TimeSpan? OldestReadyAge { get; init; }

    /// <summary>The longest time for which a job has been blocked by its group, or null if no job is.</summary>
    [JsonPropertyName("oldestGroupBlockedAgeMs")]
    public TimeSpan? OldestGroupBlockedAge { get; init; }

    /// <summary>
    /// Up to ten named limits that are holding ready jobs back. Limits in the queue's own settings come first, followed by those
    /// that hold back the most jobs.
    /// </summary>
    public IReadOnlyList<HoldingLimit> HeldBy
    {
        get;
        init => field = value ?? [];
    } = [];

    /// <summary>The number of jobs enqueued since the queue was created.</summary>
    public long EnqueuedTotal { get; init; }

    /// <summary>The number of successful runs since the queue was created.</summary>
    public long SucceededTotal { get; init; }

    /// <summary>The number of failed attempts since the queue was created.</summary>
    public long FailedTotal { get; init; }
}
