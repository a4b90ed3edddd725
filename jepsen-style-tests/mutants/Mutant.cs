namespace RaftQueue.Primitives;

/// <summary>Plausible defects that the tests must catch. Each can be switched on in the Mutants build configuration.</summary>
public enum Mutant
{
    /// <summary>The unmodified code.</summary>
    None,

    /// <summary>A vote is sent before it is durable.</summary>
    VoteBeforeDurable,

    /// <summary>Messages carry a term that is not durable yet.</summary>
    TermBeforeDurable,

    /// <summary>The second hard state file is used whenever it is intact, even if its copy is older.</summary>
    StaleHardStateUsed,

    /// <summary>Stepping down within a term clears the node's vote.</summary>
    VoteClearedOnStepDown,

    /// <summary>Entries of older terms are committed by counting replicas.</summary>
    OldTermCommittedByCounting,

    /// <summary>A leader serves reads before an entry of its own term is committed.</summary>
    ReadBeforeOwnTermEntry,

    /// <summary>
    /// A leader assumes that its followers receive its messages, so it keeps leading and serving reads when it is partitioned
    /// from them.
    /// </summary>
    CutOffLeaderReads,

    /// <summary>
    /// A leader counts any heartbeat reply, even a delayed one, as confirming its leadership for the newest reads.
    /// </summary>
    LateReplyConfirmsRead,

    /// <summary>A follower's reply that confirms leadership for one batch of reads also counts for the next batch.</summary>
    ReadReplyCountsTwice,

    /// <summary>In an election, the longer log counts as more up to date, regardless of its last term.</summary>
    LongerLogIsNewer,

    /// <summary>A follower acknowledges its whole log instead of only the prefix that matches the leader's log.</summary>
    MatchBeyondPrefix,

    /// <summary>An append is accepted although the previous entry has a different term.</summary>
    TermMismatchAccepted,

    /// <summary>A delayed append truncates the entries that follow it.</summary>
    LateAppendTruncates,

    /// <summary>The term of an entry that has been compacted out of the log is read as zero.</summary>
    MissingTermReadAsZero,

    /// <summary>
    /// After installing a checkpoint from a peer, a node does not reset its log to continue at the checkpoint's index.
    /// </summary>
    LogNotRestartedAfterInstall,

    /// <summary>The directory is not synced after a segment is renamed.</summary>
    RenameNotSynced,

    /// <summary>A received checkpoint replaces the old one before its content is synced.</summary>
    ReceivedCheckpointNotSynced,

    /// <summary>
    /// Every vote request resets the election timer, even if the vote is denied, and a candidate keeps retrying lost elections
    /// quickly instead of backing off.
    /// </summary>
    TimerResetWithoutVote,

    /// <summary>Candidates skip the pre-vote, and followers grant votes even while they still hear from their leader.</summary>
    NoPreVote,

    /// <summary>A leader with a stale term is not notified of the higher term.</summary>
    HigherTermNotReported,

    /// <summary>A leader changes the membership before it has committed an entry of its own term.</summary>
    MembershipBeforeTermCommit,

    /// <summary>A membership takes effect when it is committed instead of when it is appended.</summary>
    MembershipAtCommit,

    /// <summary>During joint consensus, a majority of the new voters is enough, without a majority of the old ones.</summary>
    JointQuorumIgnoresOutgoing,

    /// <summary>A membership stays in effect when its entry is truncated.</summary>
    MembershipKeptOnTruncation,

    /// <summary>A checkpoint holds the newest membership of the log instead of the one at its index.</summary>
    UncommittedMembershipInCheckpoint,

    /// <summary>A node whose disk was erased votes under the identity that it had before, and the vote is counted.</summary>
    WipedNodeVotes,

    /// <summary>A leader stamps entries with its wall clock.</summary>
    WallClockStamps,

    /// <summary>A leader with a hung disk or a stuck apply loop does not step down.</summary>
    HungLeaderStays,

    /// <summary>An fdatasync error is ignored.</summary>
    SyncErrorIgnored,

    /// <summary>A failed fdatasync is retried, and the retry's success is trusted.</summary>
    SyncRetried,

    /// <summary>A corrupt batch is treated as the end of the log even if it had been synced.</summary>
    CorruptionTreatedAsTornTail,

    /// <summary>The applied index in a checkpoint is older than the state.</summary>
    StaleAppliedIndex,

    /// <summary>Applying an entry depends on which node does it.</summary>
    ApplyDependsOnNode,

    /// <summary>
    /// A job's lease that expired while there was no leader starts over after the failover, instead of staying expired.
    /// </summary>
    LeaseRestartsAtFailover,

    /// <summary>A request that a node resends to the leader is applied a second time instead of being deduplicated.</summary>
    RetryAppliedTwice,

    /// <summary>A state loaded from a checkpoint does not remember which requests were applied.</summary>
    DedupLostFromCheckpoint,

    /// <summary>
    /// A node that loses leadership reports its pending proposals as not applied, although they may still be committed.
    /// </summary>
    LostLeadershipDecides,

    /// <summary>Any fencing token is accepted for a leased job.</summary>
    StaleTokenAccepted,

    /// <summary>
    /// Replacing a job under its unique key does not invalidate its expired lease, so a late ack finishes the job although no
    /// worker has started on the new payload.
    /// </summary>
    LateAckFinishesOtherWork,

    /// <summary>
    /// Any operation on an ended lease returns ok, as if it were a retry of the operation that ended the lease.
    /// </summary>
    AnyVerbIsARepeat,

    /// <summary>Every unique key is released when its job is leased, regardless of the requested scope.</summary>
    KeyFreeWhenLeased,

    /// <summary>Timer-driven changes to a job, such as lease expiry or becoming due, do not increase its version.</summary>
    TimersDoNotBumpVersion,

    /// <summary>
    /// The period for which idempotency keys are remembered is computed with seconds and milliseconds confused.
    /// </summary>
    KeyWindowInSeconds,

    /// <summary>
    /// A new leader does not fire the timers, such as due times and lease expiries, that were set under earlier leaders.
    /// </summary>
    TimersOnlyInLeaderMemory,

    /// <summary>The number of in-flight requests is unbounded.</summary>
    UnboundedRequests,

    /// <summary>The commit index is the median over the followers that have replied, instead of over all voters.</summary>
    CommitByRepliesReceived,

    /// <summary>
    /// A leader assumes that its followers store its entries, so it keeps leading and committing when it is partitioned.
    /// </summary>
    CutOffLeaderCommits,

    /// <summary>A follower acknowledges entries before they are durable.</summary>
    AcknowledgedBeforeSync,

    /// <summary>A leader counts itself toward the commit quorum for entries that are not yet durable on its own disk.</summary>
    LeaderCountsUnsynced,

    /// <summary>A page that was evicted, reloaded and changed is evicted again without being written.</summary>
    StalePageAfterEviction,

    /// <summary>A checkpoint's header (superblock) is written before the pages that it references are synced.</summary>
    SuperblockBeforePages,

    /// <summary>The file space of a checkpoint is reused while a peer is still fetching pages from it.</summary>
    SlotReusedUnderReader,

    /// <summary>
    /// A node that fetches a checkpoint from a peer requests pages by number alone, so it can receive pages of a checkpoint at a
    /// different log index.
    /// </summary>
    PagesOfAnotherIndex,

    /// <summary>
    /// A node whose log was truncated or lost after a checkpoint votes as if the log had always ended there, so it can elect a
    /// leader that lacks committed entries.
    /// </summary>
    VoteFloorLost,

    /// <summary>A leader proposes a membership before the previous one is committed.</summary>
    MembershipsOverlap,

    /// <summary>
    /// Cluster time jumps forward when a single node's clock is ahead, instead of requiring a majority of the clocks.
    /// </summary>
    StepOnOneClock,

    /// <summary>Half of all lease requests return empty although jobs are ready.</summary>
    ReadyJobsNotLeased,

    /// <summary>A waiting lease request is not woken when a job becomes ready.</summary>
    NoWakeOnReadyJob,

    /// <summary>
    /// When a lease request takes fewer jobs than were reserved for it, other waiting requests are not woken to take the rest.
    /// </summary>
    NoWakeOnUnusedReservation,

    /// <summary>
    /// A lease request gets an empty response if other requests in flight are expected to take all ready jobs, although those
    /// jobs are not leased yet.
    /// </summary>
    ReservedTreatedAsLeased,

    /// <summary>A reader that waits for a job is not woken when the job finishes.</summary>
    NoWakeOnFinishedJob,

    /// <summary>An enqueue that waits for capacity is not woken when there is some.</summary>
    NoWakeOnFreeCapacity,

    /// <summary>Requests that were in flight to the leader when the connection broke are not resent.</summary>
    RequestsNotResent,

    /// <summary>A bulk retry restarts jobs that have succeeded.</summary>
    BulkRetriesSucceeded,

    /// <summary>
    /// When a node loads its state from a checkpoint, a purge, redrive or bulk change in progress restarts its scan, or the
    /// current part of it, instead of resuming.
    /// </summary>
    OperationRestartsScan,

    /// <summary>A lease request takes a job that an accepted bulk cancel has not reached yet.</summary>
    LeaseIgnoresBulkCancel,

    /// <summary>
    /// A failed attempt is never subtracted from the running jobs, so it counts towards its queue's <c>concurrency</c> limit
    /// forever.
    /// </summary>
    FailedJobKeepsItsSlot,

    /// <summary>Other jobs of a group run while a failed job of that group waits for its next attempt.</summary>
    FailedJobLeavesItsGroup,

    /// <summary>The unfinished jobs of an ordered batch return to their group in reverse order.</summary>
    SequenceReturnsReversed,

    /// <summary>A job waits for a message that arrived after its worker had looked for it: a lost wake-up.</summary>
    ReleaseMissesEarlierMessage,

    /// <summary>When a job of a group is leased, the group's next job takes its place instead of going to the back.</summary>
    GroupKeepsItsTurn,

    /// <summary>
    /// From log index 201 on, the root page of the state holds a node-specific byte. No result changes, but the replicas' pages
    /// are no longer identical.
    /// </summary>
    LocalByteInRootPage,

    /// <summary>
    /// From log index 201 on, the pages that store jobs hold a node-specific byte after the last record, so the replicas' pages
    /// are no longer identical.
    /// </summary>
    LocalByteInJobPage,

    /// <summary>A recurring schedule that is due when a new leader's term begins fires twice.</summary>
    ScheduleFiresTwiceAtFailover,

    /// <summary>A schedule keeps firing after its end.</summary>
    ScheduleIgnoresEnd,

    /// <summary>
    /// A leader delivers a dead job to another shard without an idempotency key, and resends it before the result is applied.
    /// </summary>
    DeadLetterWithoutKey,

    /// <summary>
    /// A leader sends follow-up jobs to another shard without an idempotency key, and resends them before the delivery is
    /// recorded, so they are enqueued twice.
    /// </summary>
    FollowUpsWithoutKey,

    /// <summary>
    /// A backup takes the shards' checkpoints without pausing cross-shard messages, so the checkpoints can be inconsistent with
    /// each other.
    /// </summary>
    BackupWithoutPause,

    /// <summary>
    /// Idempotency keys expire between a backup and its restore, and receipts are ignored, so a message from another shard that
    /// was already received is applied again.
    /// </summary>
    RestoreDropsMessages,

    /// <summary>
    /// When a job finishes, its follow-up jobs are enqueued only in the replica on the node that received the client's request,
    /// so the replicas diverge.
    /// </summary>
    FollowUpsOnlyOnReceivingNode,

    /// <summary>A job with several dependencies starts when the first of them has ended.</summary>
    DependentStartsEarly,

    /// <summary>A job that is cancelled, or dies without a lease, does not notify its dependents.</summary>
    DependentNeverStarts,

    /// <summary>A retried job does not wait for a dependency that is dead or cancelled.</summary>
    RetryIgnoresFailedDependency,

    /// <summary>A job that ended because of a dependency stays dead when that dependency is retried.</summary>
    DependentNotRetriedWithDependency,

    /// <summary>
    /// A job with dependencies is moved to the dead letter queue when it dies, although its copy there loses the dependencies.
    /// </summary>
    DependentIsDeadLettered,

    /// <summary>A job whose lease expired because its worker or node died counts towards its named limits forever.</summary>
    ExpiredLeaseKeepsItsPermit,

    /// <summary>A shard checks new work against its own usage of a quota only.</summary>
    QuotaIgnoresOtherShards,

    /// <summary>A leader raises the cluster version if the members that are connected to it support the version.</summary>
    UpgradeIgnoresDisconnectedMembers,

    /// <summary>A shard raises its cluster version only on request, so an interrupted upgrade is never completed.</summary>
    ShardsDoNotFollowUpgrade,

    /// <summary>A lease request with a revoked access token gets an empty response if its queues have no job.</summary>
    RevokedTokenGetsEmptyLease,

    /// <summary>A resume state replaces one with a higher sequence from the same lease.</summary>
    OvertakenResumeStateWins,

    /// <summary>A retry makes an external job ready instead of making it wait again.</summary>
    RetriedExternalJobIsLeased,

    /// <summary>A release that waits for other jobs uses up an attempt.</summary>
    WaitUsesAnAttempt,

    /// <summary>The replacement of a running job starts without waiting for it.</summary>
    SuccessorDoesNotWait,

    /// <summary>A job that died of failures is removed after two weeks.</summary>
    FailedJobIsRemoved,

    /// <summary>A retried dead job joins the end of its group.</summary>
    RetriedJobLosesItsPlace,

    /// <summary>A group continues after the death of its job, although the queue has <c>onDead: hold</c>.</summary>
    DeadJobFreesHeldGroup,
}
