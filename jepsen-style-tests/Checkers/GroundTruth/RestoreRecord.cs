namespace RaftQueue.Checkers;

/// <summary>Observations of a cluster that was restored from a backup and then drained.</summary>
public sealed record RestoreRecord
{
    /// <summary>Describes the backup in findings.</summary>
    public required string Name { get; init; }

    /// <summary>The messages and confirmations that the original cluster had accepted up to the backup's checkpoints.</summary>
    public IReadOnlyList<ShardExchange> BeforeBackup { get; init; } = [];

    /// <summary>
    /// The messages that were pending in the backup, and whether each took effect after the restore. A message that the receiver
    /// recognized as a repeat did not.
    /// </summary>
    public IReadOnlyList<(ShardExchange Message, bool TookEffect)> Pending { get; init; } = [];

    /// <summary>
    /// The jobs that are still blocked after the drain, each with whether it has a dependency that exists and has not succeeded.
    /// </summary>
    public IReadOnlyList<(string Job, bool HasUnmetDependency)> Blocked { get; init; } = [];

    /// <summary>The permits that each limit counts as in use after the drain.</summary>
    public IReadOnlyList<(string Limit, long Running)> Permits { get; init; } = [];
}
