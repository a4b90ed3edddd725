namespace RaftQueue.Jobs.Statistics;

/// <summary>An immutable selection from <see cref="JobStatistics"/>.</summary>
/// <param name="LatestMs">The Unix time of the newest counted entry.</param>
public sealed record StatisticsSnapshot(IReadOnlyList<SeriesSnapshot> Series, IReadOnlyList<Gap> Gaps, long LatestMs)
{
    /// <summary>Adds a snapshot of other shards.</summary>
    public StatisticsSnapshot Concat(StatisticsSnapshot other) =>
        new([.. Series, .. other.Series], [.. Gaps, .. other.Gaps], Math.Max(LatestMs, other.LatestMs));
}
