namespace RaftQueue.Jobs;

public static class CommandTypes
{
    /// <summary>
    /// Returns whether a cluster version has this type of command. A node must not propose the command before its shard has such
    /// a version, because every node that applies it would stop.
    /// </summary>
    public static bool ExistsIn(this CommandType type, byte clusterVersion) => new VersionGates(clusterVersion).HasCommand(type);

    /// <summary>
    /// Returns whether the command finishes work, frees capacity, or results from work that finished in another shard, or is
    /// a revocation or an audit entry.
    /// </summary>
    public static bool IsFinishing(this CommandType type) =>
        type
            is CommandType.Ack
                or CommandType.Nack
                or CommandType.Extend
                or CommandType.Release
                or CommandType.Reschedule
                or CommandType.Cancel
                or CommandType.Complete
                or CommandType.SendMessage
                or CommandType.CancelTree
                or CommandType.Revoke
                or CommandType.Purge
                or CommandType.Bulk
                or CommandType.ClaimName
                or CommandType.DeleteSchedule
                or CommandType.PauseSchedule
                or CommandType.DeleteQueue
                or CommandType.Checkpoint
                or CommandType.PauseDelivery
                or CommandType.DeleteToken
                or CommandType.ValidTokens
                or CommandType.Audit
        || type.IsShardMessage();

    /// <summary>
    /// Returns whether the command is admitted while new work is rejected: it finishes work, or an operator needs it to restrain
    /// a producer or to drain a queue.
    /// </summary>
    public static bool IsAdmittedWhenFull(this CommandType type) =>
        type.IsFinishing()
        || type
            is CommandType.PutQueue
                or CommandType.Pause
                or CommandType.Resume
                or CommandType.PutLimit
                or CommandType.PutQuota
                or CommandType.SyncQuotas
                or CommandType.StopMove
                or CommandType.CreateToken;

    /// <summary>
    /// Returns whether the command is a message from another shard's outbox. Only these types may be added to an outbox.
    /// </summary>
    public static bool IsShardMessage(this CommandType type) =>
        type
            is CommandType.DeadLetter
                or CommandType.FollowUps
                or CommandType.Await
                or CommandType.DependencyChanged
                or CommandType.MovedSchedule
                or CommandType.LimitChanged
                or CommandType.MovedJob
                or CommandType.LimitPermits
                or CommandType.CancelEvents
                or CommandType.NameQueue;

    /// <summary>Returns whether the command is one that the leader proposes by itself.</summary>
    public static bool IsInternal(this CommandType type) =>
        type
            is CommandType.Settings
                or CommandType.Tick
                or CommandType.Checkpoint
                or CommandType.TestOnly
                or CommandType.ScheduleTimes
                or CommandType.SyncQuotas
                or CommandType.RemoveHistory
                or CommandType.ReserveTurn
                or CommandType.Delivered;

    /// <summary>Returns whether the command is idempotent even without an idempotency key.</summary>
    public static bool IsRepeatable(this CommandType type) =>
        type
            is CommandType.Ack
                or CommandType.Nack
                or CommandType.Extend
                or CommandType.Release
                or CommandType.Reschedule
                or CommandType.Cancel;
}
