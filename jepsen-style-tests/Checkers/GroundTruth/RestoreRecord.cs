namespace RaftQueue.Checkers;

/// <summary>
/// Observations of a cluster that was restored from a backup and then drained, meaning that its remaining jobs were processed.
/// </summary>
public sealed record RestoreRecord
{
    /// <summary>A description of the backup, used in violation messages.</summary>
    public required string Name { get; init; }

    /// <summary>
    /// The messages between shards, and their delivery confirmations, that the original cluster had accepted up to the backup's
    /// checkpoints.
    /// </summary>
    public IReadOnlyList<ShardExchange> BeforeBackup { get; init; } = [];

    /// <summary>
    /// The messages between shards that were still unconfirmed in the backup, and whether each took effect after the restore. A
    /// message has no effect if its receiver recognizes it as a duplicate.
    /// </summary>
    public IReadOnlyList<(ShardExchange Message, bool TookEffect)> Pending { get; init; } = [];

    /// <summary>
    /// The jobs that are still blocked after the restored cluster has processed its remaining jobs, each with whether it has a
    /// dependency that exists and has not succeeded.
    /// </summary>
    public IReadOnlyList<(string Job, bool HasUnmetDependency)> Blocked { get; init; } = [];

    /// <summary>
    /// The number of jobs that each named limit still counts as running after the restored cluster has processed its remaining
    /// jobs.
    /// </summary>
    public IReadOnlyList<(string Limit, long Running)> Permits { get; init; } = [];
}
