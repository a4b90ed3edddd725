namespace RaftQueue.Jobs.Views;

/// <summary>How many entries the bounded tables of a shard have.</summary>
/// <param name="Secrets">The secrets of access tokens, which only the first shard stores.</param>
/// <param name="RejectsKeys">Whether the table of idempotency keys is full and no key is old enough to be evicted.</param>
public readonly record struct TableUsage(
    StateSize State,
    int Queues,
    int Schedules,
    int Limits,
    int Secrets,
    int RunningOperations,
    bool RejectsKeys
);
