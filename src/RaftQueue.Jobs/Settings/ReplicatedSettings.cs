namespace RaftQueue.Jobs;

/// <summary>
/// The limits and defaults that the state machine needs. Applying an entry never reads a node's configuration; instead, a new
/// leader writes its settings to the log if they differ from the replicated ones. Durations are in milliseconds.
/// </summary>
public sealed record ReplicatedSettings
{
    public const long BuiltInKeepDeadMs = 14L * 86_400_000;

    /// <summary>How long an idempotency key is retained.</summary>
    public long IdempotencyWindowMs { get; init; } = 3_600_000;

    public long MaxIdempotencyKeys { get; init; } = 10_000_000;

    public long MaxQueues { get; init; } = 10_000;

    /// <summary>How long a succeeded or cancelled job stays readable.</summary>
    public long DefaultKeepMs { get; init; } = 3_600_000;

    public long DefaultKeepDeadMs { get; init; } = BuiltInKeepDeadMs;

    /// <summary>
    /// Whether an operator has set <see cref="DefaultKeepDeadMs"/>, perhaps to its built-in value. It needs
    /// <see cref="VersionGates.KeepsFailedJobs"/>.
    /// </summary>
    public bool IsDefaultKeepDeadSet { get; init; }

    /// <summary>Another value counts as set at once, because the leader replicates the flag only after an upgrade.</summary>
    internal bool ExpiresFailedJobs => IsDefaultKeepDeadSet || DefaultKeepDeadMs != BuiltInKeepDeadMs;

    /// <summary>The maximum number of succeeded and cancelled jobs that a queue retains by default.</summary>
    public long DefaultKeepFinished { get; init; } = 1_000_000;

    public int DefaultMaxAttempts { get; init; } = 25;

    public long DefaultLeaseMs { get; init; } = 30_000;

    /// <summary>The number of allocated pages above which enqueues are rejected, or 0 for no limit.</summary>
    public long StateHighWaterPages { get; init; }

    /// <summary>The maximum number of running or retained operations (purges, redrives and bulk changes).</summary>
    public long MaxOperations { get; init; } = 10_000;

    /// <summary>
    /// The number of jobs that a standard step purges, redrives or changes in bulk. The entry that accepts an operation takes
    /// such a step, and the leader scales the following ones (see <see cref="Commands.TickCommand"/>).
    /// </summary>
    public int OperationJobsPerEntry { get; init; } = 250;

    /// <summary>
    /// The time span over which waiting jobs are grouped into pages by due time. The grouping wraps around, so jobs that are due
    /// further ahead share pages with earlier ones.
    /// </summary>
    public long HorizonMs { get; init; } = 1L << 32;

    /// <summary>
    /// The number of state pages per district, a set of pages for jobs with similar due times (see <c>DueTimeClustering</c>).
    /// This ratio keeps the share of partly filled pages small.
    /// </summary>
    public long PagesPerDistrict { get; init; } = 32;

    /// <summary>
    /// The number of pages from which the state counts as large. In a large state, scattered index updates are buffered, so that
    /// many of them can be written to a page at once.
    /// </summary>
    public long LargeStatePages { get; init; } = 65_536;

    /// <summary>The number of shards in the cluster, which never changes. It is 0 until the first leader sets it.</summary>
    public int Shards { get; init; }

    /// <summary>The length of the array that <see cref="ToArray"/> returns.</summary>
    internal const int Count = 16;

    /// <summary>Returns these settings without those that a cluster version does not store.</summary>
    public ReplicatedSettings Within(VersionGates gates) =>
        IsDefaultKeepDeadSet && !gates.KeepsFailedJobs ? this with { IsDefaultKeepDeadSet = false } : this;

    /// <summary>
    /// Returns all settings in the order in which the log and the pages store them. New settings must be appended.
    /// </summary>
    internal long[] ToArray() =>
        [
            IdempotencyWindowMs,
            MaxIdempotencyKeys,
            MaxQueues,
            DefaultKeepMs,
            DefaultKeepDeadMs,
            DefaultKeepFinished,
            DefaultMaxAttempts,
            DefaultLeaseMs,
            StateHighWaterPages,
            MaxOperations,
            OperationJobsPerEntry,
            HorizonMs,
            PagesPerDistrict,
            LargeStatePages,
            Shards,
            IsDefaultKeepDeadSet ? 1 : 0,
        ];

    internal static ReplicatedSettings FromArray(ReadOnlySpan<long> values) =>
        new()
        {
            IdempotencyWindowMs = values[0],
            MaxIdempotencyKeys = values[1],
            MaxQueues = values[2],
            DefaultKeepMs = values[3],
            DefaultKeepDeadMs = values[4],
            DefaultKeepFinished = values[5],
            DefaultMaxAttempts = (int)values[6],
            DefaultLeaseMs = values[7],
            StateHighWaterPages = values[8],
            MaxOperations = values[9],
            OperationJobsPerEntry = (int)values[10],
            HorizonMs = values[11],
            PagesPerDistrict = values[12],
            LargeStatePages = values[13],
            Shards = (int)values[14],
            IsDefaultKeepDeadSet = values[15] != 0,
        };
}
