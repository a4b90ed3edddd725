namespace RaftQueue.Primitives;

/// <summary>
/// The cluster versions that this release supports. A cluster version identifies the rules by which the log is applied: the
/// commands, their results and every byte that they write to pages. See docs/decisions/0019-cluster-versions.md.
/// </summary>
public static class ClusterVersions
{
    /// <summary>The version of a state to which no entry has been applied, and of an entry that introduces no version.</summary>
    public const byte None = 0;

    /// <summary>The version that introduced access tokens and the audit log.</summary>
    public const byte AccessTokens = 2;

    /// <summary>The version that introduced job logs, and the reason and count of a release.</summary>
    public const byte JobLogs = 2;

    /// <summary>The version that introduced the parent of a job and the index of flows.</summary>
    public const byte Flows = 2;

    /// <summary>The version that introduced text and job ids in the filter of a bulk change.</summary>
    public const byte SearchFilters = 2;

    /// <summary>The version that introduced the extended cron syntax, <c>dayMatch</c> and Windows time zone names.</summary>
    public const byte ExtendedCron = 2;

    /// <summary>The version from which a message between shards is stored only as a receipt, not as an idempotency key.</summary>
    public const byte ReceiptsWithoutKeys = 2;

    /// <summary>The version from which a forced cancel, and the deletion of a queue, end leases immediately.</summary>
    public const byte ForcedLeaseEnds = 2;

    /// <summary>The version from which a release arms <c>expireAfterMs</c> again.</summary>
    public const byte ExpiryAfterRelease = 2;

    /// <summary>The version from which a nack can leave its token valid for an ack.</summary>
    public const byte AckAfterNack = 2;

    /// <summary>The version from which timers that have just become due overtake a timer backlog.</summary>
    public const byte RecentTimers = 2;

    /// <summary>The version from which a ready job keeps its position when a schedule's next run replaces it.</summary>
    public const byte ReplaceInPlace = 2;

    /// <summary>
    /// The version from which a subscription to a job in another shard lasts as long as its dependents, which share one copy of
    /// the job's result.
    /// </summary>
    public const byte LastingSubscriptions = 2;

    /// <summary>The version from which a change to a schedule or a limit first claims its name in every shard.</summary>
    public const byte NameClaims = 2;

    /// <summary>
    /// The version from which refused runs of schedules are postponed, the queues that schedules and dead letter settings name
    /// are kept, and finished operations make way for new ones.
    /// </summary>
    public const byte Capacity = 2;

    /// <summary>
    /// The version from which groups take turns job by job, <c>groupConcurrency</c> can exceed 1,000, and a job can have an
    /// unordered group.
    /// </summary>
    public const byte FairGroups = 2;

    /// <summary>The version that introduced quotas, and from which queues count their bytes.</summary>
    public const byte Quotas = 2;

    /// <summary>The version from which a lease request can prefetch jobs.</summary>
    public const byte Prefetch = 2;

    /// <summary>The version that introduced resume states, external jobs, and references and waits in a lease's calls.</summary>
    public const byte LongJobs = 2;

    /// <summary>The version from which a tick reports how long commits take.</summary>
    public const byte CommitTimes = 2;

    /// <summary>The version at which a new cluster starts, and to which <c>raftqueue cluster upgrade</c> raises one.</summary>
    public const byte Newest = 2;

    /// <summary>The version before <see cref="Newest"/>, at which the cluster runs during a rolling upgrade.</summary>
    public const byte Oldest = Newest > 1 ? Newest - 1 : Newest;

    /// <summary>Requires that a node whose newest version is <paramref name="max"/> can use data of a version.</summary>
    /// <exception cref="UnsupportedVersionException">The version is too new or too old.</exception>
    public static void RequireSupported(byte version, byte max)
    {
        if (version > max)
            throw new UnsupportedVersionException(
                $"the data has cluster version {version}, but RaftQueue {Release.Version} supports {Describe(Oldest, max)}. "
                    + "Use a newer release; an upgraded cluster cannot be downgraded."
            );
        if (version < Oldest)
            throw new UnsupportedVersionException(
                $"the data has cluster version {version}, but RaftQueue {Release.Version} supports {Describe(Oldest, max)}. "
                    + "Use a release that supports this version, and run 'raftqueue cluster upgrade' with it first."
            );
    }

    /// <summary>Describes a range of versions for a message, for example "cluster versions 1 and 2".</summary>
    public static string Describe(byte min, byte max) =>
        min == max ? $"only cluster version {max}" : $"cluster versions {min} {(max == min + 1 ? "and" : "to")} {max}";
}
