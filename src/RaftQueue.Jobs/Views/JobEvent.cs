namespace RaftQueue.Jobs.Views;

/// <summary>A job's transition from one state to another.</summary>
/// <param name="Position">The position just after this event.</param>
/// <param name="Job">The job's id.</param>
/// <param name="Queue">The queue's name in UTF-8.</param>
/// <param name="From">The previous state, or null for a new job.</param>
/// <param name="To">The new state, or null if the job was deleted before it finished.</param>
/// <param name="AtMs">The log entry's timestamp in Unix milliseconds.</param>
public readonly record struct JobEvent(EventPosition Position, JobId Job, byte[] Queue, JobState? From, JobState? To, long AtMs);
