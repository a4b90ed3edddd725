using System.Text.Json.Serialization;

namespace RaftQueue.Client.Models;

/// <summary>The lease of a job. The token is only included in the response to the lease request.</summary>
public sealed record LeaseInfo
{
    /// <summary>The token that is required to finish, extend or release the job.</summary>
    public string? Token { get; init; }

    /// <summary>
    /// The fencing token, which increases with every lease in the queue. A downstream system that has seen a higher value from
    /// that queue must reject this one.
    /// </summary>
    public long Fence { get; init; }

    public string? Worker { get; init; }

    public DateTimeOffset ExpiresAt { get; init; }

    /// <summary>
    /// The time remaining on the lease when the server responded. Adding it to the time at which the request was sent gives a
    /// safe estimate of the expiry.
    /// </summary>
    [JsonPropertyName("remainingMs")]
    public TimeSpan? Remaining { get; init; }

    /// <summary>
    /// The job's timeout, or null if it has none. It counts from the grant, and is only included in the lease response.
    /// </summary>
    [JsonPropertyName("timeoutMs")]
    public TimeSpan? Timeout { get; init; }

    /// <summary>Whether other jobs of the queue waited for this job's group or concurrency limit when it was leased.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool BlocksOthers { get; init; }

    /// <summary>Whether the lease's first write and its outcome can be patches of the job's resume state.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    internal bool AcceptsPatches { get; init; }
}
