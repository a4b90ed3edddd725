using System.Text.Json.Serialization;

namespace RaftQueue.Client;

/// <summary>The result of enqueuing a job.</summary>
public sealed record EnqueuedJob
{
    /// <summary>The id of the new job, or of the existing job that holds the unique key.</summary>
    public required string Id { get; init; }

    public JobState State { get; init; }

    /// <summary>Whether another job already held the unique key. If so, <see cref="Id"/> identifies that job.</summary>
    public bool Duplicate { get; init; }

    /// <summary>
    /// For a <see cref="Duplicate"/>, whether the existing job's payload and due time were replaced with the new ones.
    /// </summary>
    public bool Replaced { get; init; }

    /// <summary>Whether the job is external. Only the response to a request with a single job says so.</summary>
    [JsonInclude]
    internal bool External { get; init; }

    /// <summary>The job that created an <see cref="External"/> job.</summary>
    [JsonInclude]
    internal string? Parent { get; init; }
}
