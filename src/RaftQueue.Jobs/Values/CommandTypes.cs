namespace RaftQueue.Jobs;

/// <summary>Kinds of commands.</summary>
public static class CommandTypes
{
    /// <summary>Ends work, makes room, or is what an end of work in another shard has led to: admitted when new work is refused.</summary>
    public static bool IsFinishing(this CommandType type) => type is CommandType.Ack or CommandType.Nack or CommandType.Extend
        or CommandType.Release or CommandType.Reschedule or CommandType.Cancel or CommandType.Revoke or CommandType.Purge or CommandType.Bulk
        or CommandType.DeleteSchedule or CommandType.PauseSchedule or CommandType.DeleteQueue
        or CommandType.Checkpoint or CommandType.PauseDelivery || type.IsShardMessage();

    /// <summary>The command is a message from the outbox of another shard. Only these types may be added to an outbox.</summary>
    public static bool IsShardMessage(this CommandType type) => type is CommandType.DeadLetter or CommandType.FollowUps
        or CommandType.Await or CommandType.DependencyChanged or CommandType.MovedJob or CommandType.LimitPlace;

    /// <summary>A second copy changes nothing, without a key as well.</summary>
    public static bool IsRepeatable(this CommandType type) =>
        type is CommandType.Ack or CommandType.Nack or CommandType.Extend or CommandType.Release or CommandType.Reschedule or CommandType.Cancel;
}
