using System.Text.Json.Serialization;

namespace RaftQueue.Client.Leases;

/// <summary>A request to lease jobs.</summary>
/// <param name="Queues">
/// The queues in strict priority order: all available jobs of the first queue are leased before those of the next. Alternatively,
/// give each queue a weight. With <c>["mail=3", "reports=1"]</c>, three out of four requests try <c>mail</c> first.
/// </param>
public sealed record LeaseRequest([property: JsonConverter(typeof(QueuesConverter))] IReadOnlyList<string> Queues)
{
    /// <summary>The maximum number of jobs to lease, from 1 to 1,000.</summary>
    public int MaxJobs { get; init; } = 1;

    /// <summary>
    /// How many jobs beyond <see cref="MaxJobs"/> to lease, provided that they can safely wait in the worker. The response ends
    /// before the first job that is on its last attempt, has just been released, or has a timeout below 10 seconds, an expiry,
    /// or a rate or concurrency limit. A job with a group is prefetched only if its group runs one job at a time and many other
    /// jobs are ready. The sum of both numbers is at most 1,000, and the queues must have no weights.
    /// </summary>
    public int? Prefetch { get; init; }

    /// <summary>The lease duration, or null to use the queue's setting.</summary>
    [JsonPropertyName("leaseMs")]
    public TimeSpan? LeaseDuration { get; init; }

    /// <summary>How long the server waits for a job before returning an empty list, at most one minute.</summary>
    [JsonPropertyName("waitMs")]
    public TimeSpan Wait { get; init; }

    /// <summary>The worker name, which is recorded in the job's attempts.</summary>
    public string? Worker { get; init; }

    /// <summary>If no job is due, leases jobs that are scheduled within this time, earliest first.</summary>
    [JsonPropertyName("pullAheadMs")]
    public TimeSpan? PullAhead { get; init; }

    /// <summary>
    /// The job types, or <c>*</c> for all, of which the response may have consecutive jobs of one group. Handle those in order.
    /// Requires cluster version 3, and cannot be combined with <see cref="PullAhead"/>.
    /// </summary>
    public IReadOnlyList<string>? OrderedBatchTypes { get; init; }

    /// <summary>
    /// How many consecutive jobs a group gets before the next group, from 1 to 1,000. If null, the groups alternate job by job.
    /// Requires <see cref="OrderedBatchTypes"/> and cluster version 4.
    /// </summary>
    public int? OrderedBatchSize { get; init; }

    /// <summary>
    /// The acks, nacks and reschedules of the worker's finished jobs, if any. The server applies them before it leases new jobs.
    /// </summary>
    [JsonInclude]
    internal LeaseItems? Finish { get; init; }
}
