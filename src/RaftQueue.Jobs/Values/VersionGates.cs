using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// Names every difference between cluster versions. The job store and the reference model ask this type, and never compare
/// versions themselves. See "Changing what is stored" in docs/internals/development.md.
/// </summary>
public readonly record struct VersionGates(byte ClusterVersion)
{
    public const byte OrderedBatchesVersion = 3;
    public const byte MessagesVersion = 3;
    public const byte TreesVersion = 3;
    public const byte OrderedBatchSizeVersion = 4;
    public const byte MessageChoiceVersion = 4;
    public const byte ProgressSequenceVersion = 4;
    public const byte ResumePatchVersion = 4;
    public const byte SafeDefaultsVersion = 5;

    /// <summary>
    /// Whether later jobs can trigger a permit reservation even if they need as many limits as the waiting job.
    /// </summary>
    public bool ReservesAgainstAllRivals => ClusterVersion >= 3;

    /// <summary>Whether a job may use a permit that is reserved for a job of a lower priority.</summary>
    public bool PriorityPrecedesReservations => ClusterVersion >= 3;

    /// <summary>Whether a move leaves an unfinished external job in its queue.</summary>
    public bool KeepsWaitingExternalJobs => ClusterVersion >= 3;

    /// <summary>Whether a lease request can receive consecutive jobs of one group, and learns which jobs block others.</summary>
    public bool HasOrderedBatches => ClusterVersion >= OrderedBatchesVersion;

    /// <summary>Whether jobs can receive and await messages.</summary>
    public bool HasMessages => ClusterVersion >= MessagesVersion;

    /// <summary>Whether a job can be cancelled together with its children.</summary>
    public bool HasTrees => ClusterVersion >= TreesVersion;

    /// <summary>Whether an outcome that is deferred also defers those of its ordered batch's later jobs.</summary>
    public bool DefersRestOfSequence => ClusterVersion >= 4;

    /// <summary>Whether a lease request can have each group's batch filled before the next group's.</summary>
    public bool HasOrderedBatchSize => ClusterVersion >= OrderedBatchSizeVersion;

    /// <summary>Whether only the earliest unfinished member of a sequence backs off after a failure.</summary>
    public bool BacksOffOnlyFirstOfSequence => ClusterVersion >= 4;

    /// <summary>Whether a rival with fewer limits triggers a permit reservation by the same rule as any other rival.</summary>
    public bool TreatsAllRivalsAlike => ClusterVersion >= 4;

    /// <summary>Whether a move also leaves a finished external job in its queue.</summary>
    public bool KeepsFinishedExternalJobs => ClusterVersion >= 4;

    /// <summary>Whether the unique window of a schedule's job is measured from its occurrence.</summary>
    public bool AlignsScheduleWindows => ClusterVersion >= 4;

    /// <summary>Whether a schedule records a run whose job is a duplicate, and is not overdue because of it.</summary>
    public bool ShowsScheduleDuplicates => ClusterVersion >= 4;

    /// <summary>Whether a job with messages starts over only if the request has a <see cref="MessageChoice"/>.</summary>
    public bool RequiresMessageChoice => ClusterVersion >= MessageChoiceVersion;

    /// <summary>Whether replacing the payload or type of a job with messages is a conflict.</summary>
    public bool ProtectsMessagesFromReplacement => ClusterVersion >= 4;

    /// <summary>Whether an ack adds a warning to the log of a job that has unread messages.</summary>
    public bool WarnsOfUnreadMessages => ClusterVersion >= 4;

    /// <summary>Whether an extend's progress is ignored if a later report of its lease has overtaken it.</summary>
    public bool OrdersProgress => ClusterVersion >= ProgressSequenceVersion;

    /// <summary>Whether an extend can change the resume state with a <see cref="ResumePatch"/>.</summary>
    public bool HasResumePatches => ClusterVersion >= ResumePatchVersion;

    /// <summary>Whether the promises of the following gates apply. Checkers ask this, to notice a missing gate.</summary>
    public bool PromisesSafeDefaults => ClusterVersion >= SafeDefaultsVersion;

    /// <summary>Whether a replacement of a job that has started runs after that job.</summary>
    public bool RunsLatestVersionLast => ClusterVersion >= SafeDefaultsVersion;

    /// <summary>Whether <c>uniqueBy</c> compares types, and whole payloads if a field is missing.</summary>
    public bool DerivesKeysByType => ClusterVersion >= SafeDefaultsVersion;

    /// <summary>Whether an ack can yield to a requested cancellation.</summary>
    public bool HasYieldingAcks => ClusterVersion >= SafeDefaultsVersion;

    /// <summary>Whether a job that failed stays until it is retried or deleted, unless its retention was set.</summary>
    public bool KeepsFailedJobs => ClusterVersion >= SafeDefaultsVersion;

    /// <summary>Whether a job with a resume state stays out of the dead letter queue.</summary>
    public bool KeepsResumableJobsInQueue => ClusterVersion >= SafeDefaultsVersion;

    /// <summary>Whether dead letters and moved jobs keep their schedule and its occurrence.</summary>
    public bool CopiesKeepSchedule => ClusterVersion >= SafeDefaultsVersion;

    /// <summary>Whether a change of the payload clears a resume state only on request, and ignores whitespace.</summary>
    public bool ProtectsResumeStates => ClusterVersion >= SafeDefaultsVersion;

    /// <summary>Whether a nack or release can have a patch, and a patch can extend the leased state.</summary>
    public bool PatchesAcrossLeases => ClusterVersion >= SafeDefaultsVersion;

    /// <summary>Whether a job that succeeds with unread messages is retained like a dead job.</summary>
    public bool KeepsUnreadMessages => ClusterVersion >= SafeDefaultsVersion;

    /// <summary>Whether a message that a handler has skipped, because it did not fit its type, counts as unread.</summary>
    public bool KeepsSkippedMessages => ClusterVersion >= SafeDefaultsVersion;

    /// <summary>Whether a completed external job is by default retained as long as one that reported an error.</summary>
    public bool KeepsCompletedEvents => ClusterVersion >= SafeDefaultsVersion;

    /// <summary>Whether a retried dead job returns to its place in its ordered group.</summary>
    public bool ReturnsRetriesToPlace => ClusterVersion >= SafeDefaultsVersion;

    /// <summary>Whether queues have the setting <c>onDead</c>.</summary>
    public bool HoldsGroupsAtDeadJobs => ClusterVersion >= SafeDefaultsVersion;

    /// <summary>Whether an enqueue can require an existing queue, which then stays when it is empty.</summary>
    public bool HasPermanentQueues => ClusterVersion >= SafeDefaultsVersion;

    /// <summary>Whether a job of a batch can have a <see cref="DeduplicationKey"/>.</summary>
    public bool HasDeduplicationKeys => ClusterVersion >= SafeDefaultsVersion;

    /// <summary>Whether a dependency on a job that has succeeded refers to its result instead of copying it.</summary>
    public bool SharesStoredResults => ClusterVersion >= SafeDefaultsVersion;

    /// <summary>Whether a bulk change can select jobs by their schedule and by the time of their last failure.</summary>
    public bool FiltersByScheduleAndFailure => ClusterVersion >= SafeDefaultsVersion;

    /// <summary>Whether an operation counts its skipped jobs by reason.</summary>
    public bool CountsSkipReasons => ClusterVersion >= SafeDefaultsVersion;

    /// <summary>Whether the index of a unique key has its newest former holders instead of its first ones.</summary>
    public bool IndexesNewestKeyHolders => ClusterVersion >= SafeDefaultsVersion;

    /// <summary>Whether a bulk operation finds the jobs of a unique key or an ordered group through their indexes.</summary>
    public bool ScansKeysAndGroups => ClusterVersion >= SafeDefaultsVersion;

    /// <summary>Whether a schedule can have a start, an end and an interval in months.</summary>
    public bool HasScheduleBounds => ClusterVersion >= SafeDefaultsVersion;

    /// <summary>Whether a monthly schedule that changes its zone neither repeats nor omits a month.</summary>
    public bool KeepsMonthsAcrossZones => ClusterVersion >= SafeDefaultsVersion;

    /// <summary>Whether schedules have entity tags, and their commands a <see cref="WriteCondition"/>.</summary>
    public bool HasScheduleConditions => ClusterVersion >= SafeDefaultsVersion;

    /// <summary>Whether a write of a limit can have a <see cref="WriteCondition"/>.</summary>
    public bool HasLimitConditions => ClusterVersion >= SafeDefaultsVersion;

    /// <summary>Whether an occurrence waits for room in a queue that has reached its maximum number of jobs.</summary>
    public bool PostponesRunsAtFullQueues => ClusterVersion >= SafeDefaultsVersion;

    /// <summary>Whether a postponed schedule is retried often enough to catch up with its occurrences.</summary>
    public bool CatchesUpPostponedRuns => ClusterVersion >= SafeDefaultsVersion;

    /// <summary>Whether a schedule can enqueue its past occurrences.</summary>
    public bool HasBackfill => ClusterVersion >= SafeDefaultsVersion;

    /// <summary>Whether an entry has set the version.</summary>
    public bool HasVersion => ClusterVersion != ClusterVersions.None;

    /// <summary>Returns the gates by which an entry is applied. A version never decreases.</summary>
    public VersionGates For(in EntryHeader header) => new(Math.Max(ClusterVersion, header.ClusterVersion));

    /// <inheritdoc cref="CommandTypes.ExistsIn"/>
    public bool HasCommand(CommandType type) =>
        type switch
        {
            (>= CommandType.Settings and <= CommandType.Checkpoint)
            or (>= CommandType.Enqueue and <= CommandType.LimitPermits)
            or (>= CommandType.Pause and <= CommandType.StopMove)
            or CommandType.HoldDependencies
            or CommandType.PauseDelivery
            or (>= CommandType.CreateToken and <= CommandType.NameQueue)
            or (>= CommandType.ClaimName and <= CommandType.ReserveTurn) => ClusterVersion >= 2,
            CommandType.SendMessage => HasMessages,
            CommandType.CancelTree or CommandType.CancelEvents => HasTrees,
            CommandType.BackfillSchedule => HasBackfill,
            CommandType.TestOnly => ClusterVersion == ClusterVersions.TestOnly,
            _ => false,
        };
}
