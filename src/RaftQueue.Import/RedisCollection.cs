namespace RaftQueue.Import;

/// <summary>A Redis list or sorted set that contains jobs or job ids.</summary>
/// <param name="Key">The Redis key.</param>
/// <param name="Kind">The state of its jobs.</param>
/// <param name="Next">The end that holds the next job.</param>
/// <param name="Queue">The queue of its jobs, or null if each job names its own.</param>
/// <param name="HasPriorities">Whether priorities are in use. Jobs without a priority then run before those with one.</param>
/// <param name="HasSchedules">Whether the entries are schedules instead of jobs.</param>
internal sealed record RedisCollection(
    string Key,
    JobKind Kind,
    ReadEnd Next = ReadEnd.Lowest,
    string? Queue = null,
    bool HasPriorities = false,
    bool HasSchedules = false
);
