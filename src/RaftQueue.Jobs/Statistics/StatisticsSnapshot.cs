namespace RaftQueue.Jobs.Statistics;

/// <summary>An immutable selection from <see cref="JobStatistics"/>.</summary>
/// <param name="LatestMs">The Unix time of the newest counted entry.</param>
public sealed record StatisticsSnapshot(IReadOnlyList<SeriesSnapshot> Series, IReadOnlyList<Gap> Gaps, long LatestMs);
