namespace RaftQueue.Jobs;

/// <summary>Where a job stands; docs/architecture.md has the ways from one to the next. The numbers stand in logs, pages and results.</summary>
public enum JobState : byte
{
    /// <summary>It waits for its time: it is due later, or tried again after a failed attempt.</summary>
    Scheduled = 0,

    /// <summary>A worker can have it.</summary>
    Ready = 1,

    /// <summary>A worker has it, until its lease ends.</summary>
    Leased = 2,

    /// <summary>Done. It is kept for a while.</summary>
    Succeeded = 3,

    /// <summary>Given up, for a <see cref="JobReason"/>. It is kept for a while, and can be tried again by hand.</summary>
    Dead = 4,

    /// <summary>Not wanted any more, or gone on in a dead letter queue. It is kept for a while.</summary>
    Cancelled = 5,

    /// <summary>The job waits for its dependencies, or is due and waits for earlier jobs of its group.</summary>
    Blocked = 6,
}
