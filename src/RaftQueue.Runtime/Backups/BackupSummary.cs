namespace RaftQueue.Runtime;

/// <summary>Describes a verified backup.</summary>
/// <param name="ClusterId">The id of the cluster that was backed up.</param>
/// <param name="Bytes">The size of the backup.</param>
/// <param name="TakenAt">The cluster time of the oldest shard state in the backup.</param>
public sealed record BackupSummary(string ClusterId, long Bytes, DateTimeOffset TakenAt);
