namespace RaftQueue.Jobs;

/// <summary>The type numbers of commands that change job state. Numbers are never reused: they stand in logs.</summary>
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

    /// <summary>A release of grants whose caller is gone, by the node that asked for them.</summary>
    Revoke = 29,
    Purge = 30,
    Redrive = 31,
    Retry = 32,
    Bulk = 33,
    Change = 34,

    /// <summary>A job that died in another shard goes on in this one, by its leader.</summary>
    DeadLetter = 35,

    /// <summary>What came of a message to another shard, by the leader.</summary>
    Delivered = 36,

    /// <summary>New jobs that follow one of another shard, by its leader.</summary>
    FollowUps = 37,

    /// <summary>Jobs of another shard wait for some of this one, by its leader.</summary>
    Await = 38,

    /// <summary>The leader of another shard reports the status of a job that jobs of this shard depend on.</summary>
    DependencyChanged = 39,
    PutSchedule = 40,
    DeleteSchedule = 41,
    PauseSchedule = 42,
    ResumeSchedule = 43,
    RunSchedule = 44,

    /// <summary>The next times of recurring schedules, by the leader.</summary>
    ScheduleTimes = 45,
    PutLimit = 46,

    /// <summary>A job that was moved goes on in this shard, by the leader of the one that it comes from.</summary>
    MovedJob = 47,

    /// <summary>A place of a named limit that holds over all shards, by the leader of another one.</summary>
    LimitPlace = 48,
    Pause = 50,
    Resume = 51,
    DeleteQueue = 52,

    /// <summary>A job that is about to be enqueued in another shard depends on jobs of this shard.</summary>
    HoldDependencies = 60,

    /// <summary>Pauses or resumes the exchange of messages with other shards while a backup selects its checkpoints.</summary>
    PauseDelivery = 70,
}
