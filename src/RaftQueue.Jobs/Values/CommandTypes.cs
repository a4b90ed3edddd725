using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

public static class CommandTypes
{
    /// <summary>
    /// Returns whether a cluster version has this type of command. A node must not propose the command before its shard has such
    /// a version, because every node that applies it would stop.
    /// </summary>
    public static bool ExistsIn(this CommandType type, byte clusterVersion) =>
        (ushort)type switch
        {
            (>= 16 and <= 18) or (>= 20 and <= 48) or (>= 50 and <= 53) or 60 or 70 => clusterVersion >= 1,
            >= 80 and <= 84 => clusterVersion >= ClusterVersions.AccessTokens,
            >= 87 and <= 89 => clusterVersion >= ClusterVersions.NameClaims,
            _ => false,
        };

    /// <summary>
    /// Returns whether the command finishes work, frees capacity, or results from work that finished in another shard. Such
    /// commands are admitted even while new work is rejected, as are revocations and audit entries.
    /// </summary>
    public static bool IsFinishing(this CommandType type) =>
        type
            is CommandType.Ack
                or CommandType.Nack
                or CommandType.Extend
                or CommandType.Release
                or CommandType.Reschedule
                or CommandType.Cancel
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
                or CommandType.LimitPermits;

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
