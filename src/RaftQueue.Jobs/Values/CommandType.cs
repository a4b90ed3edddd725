namespace RaftQueue.Jobs;

/// <summary>The types of commands that change job state. The numbers are stored in logs and are never reused.</summary>
public enum CommandType : ushort
{
    None = 0,
    Settings = 16,
    Tick = 17,
    Checkpoint = 18,
    Enqueue = 20,
    Lease = 21,
    Ack = 22,
    Nack = 23,
    Extend = 24,
    Release = 25,
    Reschedule = 26,
    Cancel = 27,
    PutQueue = 28,

    /// <summary>
    /// Releases leases that never reached the client, for example because it disconnected. The node that requested the leases for
    /// the client proposes this command.
    /// </summary>
    Revoke = 29,
    Purge = 30,
    Redrive = 31,
    Retry = 32,
    Bulk = 33,
    Change = 34,

    /// <summary>
    /// Inserts a dead job from another shard into its dead letter queue in this shard. The other shard's leader sends this
    /// command.
    /// </summary>
    DeadLetter = 35,

    /// <summary>
    /// Records how another shard responded to a command that this shard sent to it, such as a request to insert a moved job. This
    /// shard's leader proposes it.
    /// </summary>
    Delivered = 36,

    /// <summary>Enqueues the follow-up jobs of a job in another shard. It is sent by that shard's leader.</summary>
    FollowUps = 37,

    /// <summary>
    /// Asks this shard to report the status of some of its jobs to another shard, where jobs depend on them. The other shard's
    /// leader sends this command.
    /// </summary>
    Await = 38,

    /// <summary>
    /// Reports the status of another shard's job on which jobs of this shard depend. It is sent by that shard's leader.
    /// </summary>
    DependencyChanged = 39,
    PutSchedule = 40,
    DeleteSchedule = 41,
    PauseSchedule = 42,
    ResumeSchedule = 43,
    RunSchedule = 44,

    /// <summary>Supplies the next fire times of recurring schedules. It is proposed by the leader.</summary>
    ScheduleTimes = 45,
    PutLimit = 46,

    /// <summary>Inserts a job that was moved from another shard. It is sent by that shard's leader.</summary>
    MovedJob = 47,

    /// <summary>
    /// Requests, lends or returns permits of a rate or concurrency limit that all shards share. A job needs a permit to start.
    /// Another shard's leader sends this command.
    /// </summary>
    LimitPermits = 48,
    Pause = 50,
    Resume = 51,
    DeleteQueue = 52,

    /// <summary>Stops a running bulk move.</summary>
    StopMove = 53,

    /// <summary>
    /// Temporarily retains the outcomes of jobs in this shard, because a job that depends on them is about to be enqueued in
    /// another shard.
    /// </summary>
    HoldDependencies = 60,

    /// <summary>Pauses or resumes the exchange of messages with other shards while a backup selects its checkpoints.</summary>
    PauseDelivery = 70,
    CreateToken = 80,
    DeleteToken = 81,

    /// <summary>Informs a shard other than the first of revoked access tokens.</summary>
    ValidTokens = 82,
    TokenUsed = 83,
    Audit = 84,

    /// <summary>
    /// Reports that a queue of another shard has started or stopped using a queue of this shard as its dead letter queue. It is
    /// sent by that shard's leader.
    /// </summary>
    NameQueue = 85,

    /// <summary>
    /// Stores a <see cref="NameClaim"/>, which supersedes the earlier claims on a schedule's or a limit's name.
    /// </summary>
    ClaimName = 87,

    /// <summary>Inserts a schedule that was given a queue of this shard. It is sent by the leader of its former shard.</summary>
    MovedSchedule = 88,

    /// <summary>Repeats a change to a named limit that another shard has accepted. It is sent by that shard's leader.</summary>
    LimitChanged = 89,

    /// <summary>Sets or deletes a quota in the first shard.</summary>
    PutQuota = 90,

    /// <summary>Gives a shard the current quotas and their usage in the other shards.</summary>
    SyncQuotas = 91,

    /// <summary>Finishes an external job.</summary>
    Complete = 92,

    /// <summary>Removes succeeded jobs early to make room for new work.</summary>
    RemoveHistory = 93,

    /// <summary>Reserves a permit of a named limit for a queue that was passed over.</summary>
    ReserveTurn = 94,

    /// <summary>Appends a message to a job's mailbox.</summary>
    SendMessage = 95,

    /// <summary>Starts to cancel a job, its children at any depth, and their events.</summary>
    CancelTree = 96,

    /// <summary>Cancels the events that the jobs of a tree in another shard created. It is sent by that shard's leader.</summary>
    CancelEvents = 97,

    /// <summary>Enqueues past occurrences of a schedule.</summary>
    BackfillSchedule = 98,

    /// <summary>Has no effect. It exists only in <see cref="Primitives.ClusterVersions.TestOnly"/>.</summary>
    TestOnly = 255,
}
