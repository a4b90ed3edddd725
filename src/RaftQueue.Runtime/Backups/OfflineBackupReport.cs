namespace RaftQueue.Runtime;

/// <summary>Describes what an <see cref="OfflineBackup"/> contains.</summary>
/// <param name="Shards">For each shard, the index of its last entry and that entry's time in Unix ms.</param>
/// <param name="Jobs">The number of jobs in all states.</param>
/// <param name="Warnings">One sentence for each problem that was found in the directory.</param>
public sealed record OfflineBackupReport(
    IReadOnlyList<(long Index, long TimeMs)> Shards,
    long Jobs,
    IReadOnlyList<string> Warnings
)
{
    /// <summary>The time of the last entry of any shard, in Unix ms.</summary>
    public long LastEntryMs => Shards.Max(static shard => shard.TimeMs);
}
