namespace RaftQueue.Jobs;

/// <summary>
/// Hard limits that no command may exceed, regardless of a node's settings. They keep times within 48 bits and values within
/// their fields. The limits that users encounter are lower and are checked before a command is created.
/// </summary>
public static class JobLimits
{
    /// <summary>Slightly more than 100 years, in ms. Longer durations are rejected.</summary>
    public const long MaxDurationMs = 36_600L * 86_400_000;

    /// <summary>
    /// The latest time, in Unix ms: the end of the year 9999. Adding several maximum durations still fits in 48 bits.
    /// </summary>
    public const long MaxTimeMs = 253_402_300_799_999;

    public const int MaxPriority = 9;
    public const int MaxKeyBytes = 256;
    public const int MaxWorkerBytes = 256;
    public const int MaxGroupBytes = 256;

    /// <summary>
    /// The maximum value of a queue's <c>groupConcurrency</c>, the number of jobs in one group that may run concurrently.
    /// </summary>
    public const int MaxGroupConcurrency = 1_000_000;

    public const int MaxContentTypeBytes = 512;
    public const int MaxErrorBytes = 4096;
    public const int MaxProgressBytes = 65_536;
    public const int MaxResumeStateBytes = 1 << 20;

    /// <summary>How often progress can reset a job's failures, so that a job that only appears to progress still dies.</summary>
    public const int MaxFailureResets = 1_000;

    /// <summary>The number of dependency links that a release follows to find the groups that its ancestors hold.</summary>
    public const int MaxAncestorLinks = 2_000;

    /// <summary>The size of a job's log, as the sum of <see cref="LogLine.Size"/>.</summary>
    public const int MaxLogBytes = 65_536;
    public const int MaxLogMessageBytes = 16_384;
    public const int MaxLogLevelBytes = 32;
    public const int MaxLogLinesPerCall = 10_000;
    public const int MaxTags = 1_000;
    public const int MaxPayloadBytes = 14 * 1024 * 1024;

    /// <summary>
    /// The maximum size of a payload or result that is included in a command's response. A larger one is omitted and must be read
    /// separately. The limit is needed because any number of commands can refer to one job, and each response with an idempotency
    /// key is stored.
    /// </summary>
    public const int MaxInlineBytes = 4096;

    /// <summary>The length of the payload preview in a listing that does not include full payloads.</summary>
    public const int PayloadPreviewBytes = 304;

    /// <summary>The maximum number of dependencies of one job, and of all jobs in a command together.</summary>
    public const int MaxDependencies = 10_000;

    /// <summary>The maximum total size of the dependency results that are returned with a job.</summary>
    public const int MaxDependencyResultBytes = 8 << 20;

    /// <summary>
    /// How long a shard keeps a job's outcome after another shard announces that it will enqueue a job that depends on it. This
    /// gives the other shard time to subscribe to the outcome.
    /// </summary>
    public const long DependencyHoldMs = 300_000;

    /// <summary>The maximum number of named limits per job.</summary>
    public const int MaxLimits = 8;

    /// <summary>The maximum number of named limits that can be configured in a shard.</summary>
    public const int MaxLimitSettings = 10_000;

    public const int MaxQueuesPerLease = 1_000;
    public const int MaxJobsPerLease = 10_000;

    /// <summary>The maximum number of jobs in one batch enqueue, or of lease tokens in one command such as an ack.</summary>
    public const int MaxRowsPerCommand = 100_000;

    /// <summary>
    /// The maximum total size of the jobs that are granted to all lease requests in one log entry. The first job is granted
    /// regardless of its size.
    /// </summary>
    public const long LeasedBytesPerEntry = 16L << 20;
    public const int MaxSettingsBytes = 262_144;
    public const int MaxUniquePointers = 64;

    /// <summary>The number of attempts that are retained per job.</summary>
    public const int RetainedAttempts = 10;

    /// <summary>The maximum number of recurring schedules in a shard.</summary>
    public const int MaxSchedules = 1_000_000;

    /// <summary>When the idempotency table is full, the oldest key is evicted if it is at least this old.</summary>
    public const long MinIdempotencyMs = 300_000;

    /// <summary>The number of upcoming run times stored per schedule. The leader adds more when half of them remain.</summary>
    public const int KnownScheduleTimes = 16;

    /// <summary>
    /// A run of a recurring schedule counts as missed if it is overdue by more than this. The schedule's missed-run policy then
    /// determines whether it is skipped.
    /// </summary>
    public const long MissedScheduleMs = 60_000;

    /// <summary>
    /// The maximum size of an encoded schedule, which contains its job twice: as JSON for display and as an enqueue command.
    /// </summary>
    public const int MaxScheduleBytes = 14 * 1024 * 1024;
    public const int MaxCronBytes = 1_024;
    public const int MaxBackfillJobs = 1_000;

    /// <summary>The maximum total size of a backfill's jobs. It keeps the command within the work budget.</summary>
    public const int MaxBackfillBytes = 16 << 20;

    /// <summary>
    /// The maximum number of concurrent purges, redrives and bulk changes in a shard. Every job change is checked against each.
    /// </summary>
    public const int MaxRunningOperations = 64;

    /// <summary>The maximum number of unconfirmed messages that a leader sends to other shards.</summary>
    public const int MaxMessagesInFlight = 512;

    /// <summary>The maximum number of timers that one entry fires.</summary>
    public const int TimersPerEntry = 1_000;

    /// <summary>
    /// During a timer backlog, a command fires one timer, and another for each multiple of this size in its body. Commands create
    /// timers roughly in proportion to their size, so a high load cannot outrun the ticks.
    /// </summary>
    public const int CommandBytesPerTimer = 32;

    /// <summary>For how long after its due time a timer may overtake a timer backlog.</summary>
    public const int RecentTimerMs = 1_000;

    /// <summary>
    /// The number of timers that may overtake a backlog in any entry. Its commands and ticks raise this number by as many timers
    /// as they may fire from the backlog.
    /// </summary>
    public const int MinRecentTimersPerEntry = 64;

    /// <summary>The number of leases that a queue's deletion ends immediately. Its purge begins with the others.</summary>
    public const int LeasesEndedByDeletion = 1_000;

    public const int MaxQuotas = 1_000;

    /// <summary>The maximum number of secrets of all access tokens.</summary>
    public const int MaxSecrets = 2_000;

    public const int MaxAuditEntries = 10_000;

    /// <summary>The part of the audit log that clients without a valid token can occupy.</summary>
    public const int MaxAuditEntriesWithoutToken = 1_000;

    /// <summary>The maximum number of messages that one job holds.</summary>
    public const int MaxMessages = 1_000;

    /// <summary>The maximum total size of the payloads of one job's messages.</summary>
    public const int MaxMailboxBytes = 4 << 20;

    public const int MaxMessageNameBytes = 256;
}
