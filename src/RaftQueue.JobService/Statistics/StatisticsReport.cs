using RaftQueue.Jobs.Statistics;

namespace RaftQueue.JobService;

/// <summary>The statistics of one period, in total and for the highest-ranking job types.</summary>
public sealed class StatisticsReport
{
    private readonly Tally[] _steps;

    /// <param name="backlog">The queue's backlog when the snapshot was taken.</param>
    public StatisticsReport(StatisticsSnapshot snapshot, StatisticsQuery query, long backlog, long nowMs)
    {
        nowMs = Math.Max(nowMs, snapshot.LatestMs);
        IsDay = query.IsDay ?? snapshot.Series.Any(series => series.HasRecordBefore(Period.Hour(nowMs).FromMs));
        Period = IsDay ? Period.Day(nowMs) : Period.Hour(nowMs);
        _steps = [.. Enumerable.Range(0, Period.Steps).Select(static _ => new Tally())];

        var unlisted = new Tally();
        All = Sum([.. snapshot.Series.Where(series => query.Type is not null || series.Type is null)], snapshot.Gaps, unlisted);
        Backlog = query is { Queue.Length: > 0, Type: null } ? BacklogEndingAt(backlog) : null;
        List<(SeriesSnapshot Series, double Key)> types = Rank(snapshot, query);
        TypeCount = types.Count;
        foreach ((SeriesSnapshot series, _) in types.Take(query.MaxTypes))
        {
            var total = new Tally();
            Row row = Sum([series], snapshot.Gaps, total);
            Types.Add((series, row));
            unlisted.Subtract(total);
        }

        var others = new JobFigures(unlisted);
        Others = others.Succeeded + others.Failed + others.Dead > 0 ? others : null;
    }

    public bool IsDay { get; }

    public Period Period { get; }

    public Row All { get; }

    /// <summary>The highest backlog in each step, or null unless the report is for a whole queue.</summary>
    public long?[]? Backlog { get; }

    public List<(SeriesSnapshot Series, Row Row)> Types { get; } = [];

    public int TypeCount { get; }

    /// <summary>The jobs whose types are not listed or were dropped, if any.</summary>
    public JobFigures? Others { get; }

    private List<(SeriesSnapshot Series, double Key)> Rank(StatisticsSnapshot snapshot, StatisticsQuery query)
    {
        List<(SeriesSnapshot Series, double Key)> types = [];
        var total = new Tally();
        foreach (SeriesSnapshot series in snapshot.Series.Where(static series => series.Type is not null))
        {
            total.Clear();
            series.AddTo(Period, total);
            if (!total.IsEmpty)
                types.Add((series, query.Order(total)));
        }

        var byName = Comparer<byte[]?>.Create(static (one, other) => one.AsSpan().SequenceCompareTo(other));
        return
        [
            .. types
                .OrderByDescending(static each => each.Key)
                .ThenBy(static each => each.Series.Type, byName)
                .ThenBy(static each => each.Series.Queue, byName),
        ];
    }

    /// <summary>Adds the series to <paramref name="total"/>, and leaves their sums by step in <see cref="_steps"/>.</summary>
    private Row Sum(SeriesSnapshot[] series, IEnumerable<Gap> ofShards, Tally total)
    {
        foreach (Tally step in _steps)
            step.Clear();
        foreach (SeriesSnapshot each in series)
            each.AddTo(Period, total, _steps);
        long droppedUntilMs = series.Select(static each => each.DroppedUntilMs).DefaultIfEmpty().Max();
        List<Gap> gaps = Merge(droppedUntilMs > 0 ? ofShards.Append(new Gap(0, droppedUntilMs)) : ofShards);
        JobFigures?[] steps = [.. _steps.Select((step, i) => step.IsEmpty && HasGap(gaps, i) ? null : new JobFigures(step))];
        return new Row(new JobFigures(total), steps, gaps);
    }

    private List<Gap> Merge(IEnumerable<Gap> gaps)
    {
        List<Gap> merged = [];
        foreach (Gap gap in gaps.Where(gap => gap.ToMs >= Period.FromMs).OrderBy(static gap => gap.FromMs))
        {
            if (merged is [.., var last] && gap.FromMs <= last.ToMs)
                merged[^1] = last with { ToMs = Math.Max(last.ToMs, gap.ToMs) };
            else
                merged.Add(gap with { FromMs = Math.Max(gap.FromMs, Period.FromMs) });
        }

        return merged;
    }

    private bool HasGap(List<Gap> gaps, int step) =>
        gaps.Exists(gap => gap.FromMs < Period.StartOf(step + 1) && gap.ToMs >= Period.StartOf(step));

    /// <summary>Works backward from the present, because a backlog that does not change leaves no record.</summary>
    private long?[] BacklogEndingAt(long? backlog)
    {
        long?[] highest = new long?[Period.Steps];
        for (int i = Period.Steps - 1; i >= 0; i--)
        {
            bool hasChanged = _steps[i][Measure.MaxBacklog] > 0;
            if (HasGap(All.Gaps, i))
                backlog = null;
            else if (hasChanged)
                backlog = _steps[i][Measure.InitialBacklog];
            highest[i] = hasChanged ? _steps[i][Measure.MaxBacklog] : backlog;
        }

        return highest;
    }

    /// <param name="Steps">Null for a step that overlaps a gap and has no records.</param>
    public sealed record Row(JobFigures Total, JobFigures?[] Steps, List<Gap> Gaps);
}
