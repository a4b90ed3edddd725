using System.Text.Json.Serialization;

namespace RaftQueue.Client;

/// <summary>The result of one ack, nack, extend, release or reschedule.</summary>
public sealed record LeaseResult
{
    public required string Token { get; init; }

    public LeaseStatus Status { get; init; }

    /// <summary>The stable error code, if the status is <see cref="LeaseStatus.Invalid"/>.</summary>
    public string? Code { get; init; }

    /// <summary>A description of the error, if the status is <see cref="LeaseStatus.Invalid"/>.</summary>
    public string? Detail { get; init; }

    /// <summary>
    /// The ids of the follow-up jobs, in order. An id is null if the job belongs to another shard, which assigns it shortly
    /// afterwards. The list is null if the call was a retry of one that had already taken effect.
    /// </summary>
    public IReadOnlyList<string?>? Then { get; init; }

    /// <summary>For an extend, the time at which the lease expires.</summary>
    public DateTimeOffset? ExpiresAt { get; init; }

    /// <summary>For an extend, the time remaining on the lease when the server responded.</summary>
    [JsonPropertyName("remainingMs")]
    public TimeSpan? Remaining { get; init; }

    /// <summary>
    /// For an extend, whether cancellation of the job was requested. The worker should then finish or abandon the job.
    /// </summary>
    public bool CancelRequested { get; init; }
}
