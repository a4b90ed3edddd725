using System.ComponentModel.DataAnnotations;
using RaftQueue.Jobs;

namespace RaftQueue.Server.Contracts;

/// <summary>
/// The size and count limits for a single request. Each node may configure its own, because they are checked before a command is
/// replicated.
/// </summary>
public sealed record RequestLimits
{
    /// <summary>The longest duration that a request may specify unless a stricter limit applies: 100 years.</summary>
    public const long MaxDurationMs = 100L * 36525 * 864 * 1000;

    /// <summary>
    /// The maximum nesting depth of a payload, result or progress value. It matches the usual limit of JSON parsers.
    /// </summary>
    public const int MaxDepth = 64;

    /// <summary>The maximum nesting depth of an entire body: a payload plus the request objects that enclose it.</summary>
    public const int MaxBodyDepth = MaxDepth + 16;

    /// <summary>The maximum number of errors listed in one response.</summary>
    public const int MaxErrors = 100;

    /// <summary>The maximum number of queues in one lease request.</summary>
    public const int LeaseQueues = 1000;

    public const int ContentTypeBytes = 256;

    public const int MaxAttempts = 1_000_000;

    /// <summary>The maximum size of a job's payload, as JSON text or decoded bytes.</summary>
    [Range(1, 8 << 20)]
    public int PayloadBytes { get; init; } = 1 << 20;

    /// <summary>The maximum size of a job's result as JSON text.</summary>
    [Range(1, 8 << 20)]
    public int ResultBytes { get; init; } = 1 << 20;

    /// <summary>
    /// The maximum size of the error message that a client reports for a job. A longer message is truncated rather than rejected.
    /// </summary>
    [Range(0, JobLimits.MaxErrorBytes)]
    public int ErrorBytes { get; init; } = 4096;

    [Range(1, JobLimits.MaxProgressBytes)]
    public int ProgressBytes { get; init; } = 4096;

    [Range(1, 10_000)]
    public int BatchJobs { get; init; } = 1000;

    [Range(1024, 12 << 20)]
    public int BodyBytes { get; init; } = 8 << 20;

    /// <summary>The maximum number of tokens in one ack, nack, extend, release or reschedule request.</summary>
    [Range(1, 10_000)]
    public int Tokens { get; init; } = 1000;

    /// <summary>The maximum number of jobs in one lease response.</summary>
    [Range(1, JobLimits.MaxJobsPerLease)]
    public int LeaseJobs { get; init; } = 1000;

    /// <summary>The maximum total size of the jobs in one lease response.</summary>
    [Range(1024, 16 << 20)]
    public int LeaseBytes { get; init; } = 8 << 20;

    /// <summary>The maximum size of a unique key, group or worker name.</summary>
    [Range(1, JobLimits.MaxKeyBytes)]
    public int KeyBytes { get; init; } = 256;

    [Range(0, JobLimits.MaxTags)]
    public int Tags { get; init; } = 100;

    [Range(1, 512)]
    public int TagBytes { get; init; } = 64;

    [Range(0, JobLimits.MaxTags)]
    public int Headers { get; init; } = 32;

    /// <summary>The maximum total size of a job's header names and values.</summary>
    [Range(0, 16_384)]
    public int HeaderBytes { get; init; } = 4096;

    [Range(0, 600_000)]
    public long WaitMs { get; init; } = 60_000;

    [Range(1, 60_000)]
    public long MinLeaseMs { get; init; } = 100;

    [Range(60_000, MaxDurationMs)]
    public long MaxLeaseMs { get; init; } = 12L * 3600 * 1000;
}
