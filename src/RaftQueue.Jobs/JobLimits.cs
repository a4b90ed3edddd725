namespace RaftQueue.Jobs;

/// <summary>
/// Bounds that no command may exceed whatever a node's settings allow: they keep times in 48 bits and fields in their place.
/// The limits a user meets are lower and checked before a command exists.
/// </summary>
public static class JobLimits
{
    /// <summary>100 years and a little, in ms. Longer durations are refused.</summary>
    public const long MaxDurationMs = 36_600L * 86_400_000;

    /// <summary>The latest time, Unix ms: the end of the year 9999. Several of the longest durations on top of it still have 48 bits.</summary>
    public const long MaxTimeMs = 253_402_300_799_999;

    public const int MaxPriority = 9;
    public const int MaxKeyBytes = 256;
    public const int MaxWorkerBytes = 256;
    public const int MaxGroupBytes = 256;

    /// <summary>Places of a group.</summary>
    public const int MaxGroupConcurrency = 1_000;
    public const int MaxContentTypeBytes = 512;
    public const int MaxErrorBytes = 4096;
    public const int MaxProgressBytes = 65_536;
    public const int MaxTags = 1_000;
    public const int MaxPayloadBytes = 14 * 1024 * 1024;

    /// <summary>
    /// Of a payload or result in the answer to a command: a longer one is left out, and read by itself. Any number of commands may name a job, and
    /// what is answered under an idempotency key is kept as often.
    /// </summary>
    public const int ShownBytes = 4096;

    /// <summary>What a list shows of a payload that it was not asked for whole.</summary>
    public const int PayloadStartBytes = 304;

    /// <summary>Jobs that one waits for, and those of all jobs of a command together.</summary>
    public const int MaxDependencies = 10_000;

    /// <summary>Of the results that a job finds of those that it waited for.</summary>
    public const int MaxDependencyResultBytes = 8 << 20;

    /// <summary>How long a shard keeps the outcome of a job for a dependent that is being enqueued in another shard.</summary>
    public const long DependencyHoldMs = 300_000;

    /// <summary>Named limits of a job.</summary>
    public const int MaxLimits = 8;

    /// <summary>Named limits that are set in a shard.</summary>
    public const int MaxLimitSettings = 10_000;

    public const int MaxQueuesPerLease = 1_000;
    public const int MaxJobsPerLease = 10_000;

    /// <summary>Jobs of a batch, tokens of a call.</summary>
    public const int MaxRowsPerCommand = 100_000;

    /// <summary>Bytes of jobs that the lease requests of one entry get together; one job is granted however large.</summary>
    public const long LeasedBytesPerEntry = 16L << 20;
    public const int MaxSettingsBytes = 262_144;
    public const int MaxUniquePointers = 64;

    /// <summary>Attempts of a job that are remembered.</summary>
    public const int RememberedAttempts = 10;

    /// <summary>Recurring schedules of a shard.</summary>
    public const int MaxSchedules = 1_000_000;

    /// <summary>Where as many idempotency keys are remembered as may be, the oldest makes way once it is older than this.</summary>
    public const long LeastIdempotencyMs = 300_000;

    /// <summary>Times of a recurring schedule that stand in the state ahead; at half of them the leader brings more.</summary>
    public const int KnownScheduleTimes = 16;

    /// <summary>A time of a recurring schedule that is fired later than this is missed.</summary>
    public const long MissedScheduleMs = 60_000;

    /// <summary>An encoded recurring schedule, which has its job twice.</summary>
    public const int MaxScheduleBytes = 14 * 1024 * 1024;
    public const int MaxCronBytes = 1_024;

    /// <summary>Purges, redrives and bulk changes that run at once in a shard. Every change of a job is checked against each.</summary>
    public const int MaxRunningOperations = 64;

    /// <summary>Messages to other shards that a leader sends before it waits for their confirmations.</summary>
    public const int MaxMessagesInFlight = 512;

    /// <summary>Messages of each other shard that are recognized at any later time: a batch of dead letters and one of others.</summary>
    public const int ReceiptsPerShard = 2 * MaxMessagesInFlight;

    /// <summary>Timers that one entry fires at most.</summary>
    public const int TimersPerEntry = 1_000;
}
