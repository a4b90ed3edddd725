namespace RaftQueue.Jobs;

/// <summary>The state of a job whose retry was rejected.</summary>
/// <param name="Reason">The cause of the rejection, or null if it is the job's state or the holder of its unique key.</param>
/// <param name="MovedToQueue">The queue to which the job has moved, or empty.</param>
/// <param name="MovedToJob">The job that has replaced it there, or null if it has not arrived yet.</param>
public sealed record RetryObstacle(byte[] Queue, JobState State, SkipReason? Reason, byte[] MovedToQueue, JobId? MovedToJob);
