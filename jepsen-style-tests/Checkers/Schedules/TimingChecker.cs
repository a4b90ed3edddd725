using RaftQueue.Primitives;

namespace RaftQueue.Checkers;

/// <summary>
/// Compares a schedule's jobs with its occurrences, from one PUT until its period or start changes or it is deleted.
/// </summary>
/// <remarks>
/// The occurrences follow the PUT, or begin at the start if the PUT creates the schedule at most a minute later. Each has exactly
/// one job, in order, not before its time and not from the end on. It has none only if the schedule was paused, the queue
/// rejected the job, or it lies between an end that had passed and the PUT that extended it. A job is missing if a later one
/// exists, or if a response shows a later next run or that the schedule has ended.
/// </remarks>
/// <param name="all">All accepted calls on the schedule, in log order.</param>
internal sealed class TimingChecker(
    Operation put,
    bool isCreation,
    IReadOnlyList<Operation> all,
    IReadOnlySet<long> rejected,
    Func<LogIndex, long> stampOf
)
{
    private const long RecentStartMs = 60_000;

    private readonly List<Operation> _puts = [];
    private readonly List<(LogIndex Index, long TimeMs, FiredJob? Job)> _responses = [];
    private readonly List<(LogIndex Index, long FromMs, long ThroughMs)> _gaps = [];

    public LogIndex ReplacedAt { get; set; } = new(long.MaxValue);

    /// <summary>The timing of the last PUT that was added.</summary>
    public RequestedTiming Latest { get; private set; } = put.Timing!;

    public bool Continues(RequestedTiming timing) => timing with { EndAtMs = Latest.EndAtMs } == Latest;

    public bool Covers(FiredJob job) => job.Index > put.Index && job.Index <= ReplacedAt;

    public void Add(Operation call)
    {
        if (call.SeenSchedule is { } seen)
            _responses.Add((call.Index, seen.DoneBeforeMs, null));
        if (call.Timing is not { } timing)
            return;
        if (Latest.EndAtMs is { } endMs && endMs <= stampOf(call.Index) && timing.IsBeforeEnd(endMs))
            _gaps.Add((call.Index, endMs, stampOf(call.Index)));
        _puts.Add(call);
        Latest = timing;
    }

    public void Check(List<FiredJob> jobs)
    {
        long putMs = stampOf(put.Index);
        bool hasJustStarted = isCreation && putMs - Latest.StartAtMs is >= 0 and <= RecentStartMs;
        using IEnumerator<long> next = Latest.After(hasJustStarted ? Latest.StartAtMs!.Value - 1 : putMs).GetEnumerator();
        next.MoveNext();
        var evidence = jobs.Select(job => (job.Index, job.ScheduledForMs, (FiredJob?)job)).Concat(_responses);
        foreach ((LogIndex index, long timeMs, FiredJob? job) in evidence.OrderBy(one => one.Index.Value))
        {
            for (; next.Current < timeMs; next.MoveNext())
            {
                long missing = next.Current;
                Require.That(
                    rejected.Contains(missing)
                        || WasPaused(missing, index)
                        || _gaps.Exists(gap => gap.Index <= index && missing >= gap.FromMs && missing <= gap.ThroughMs),
                    $"P12: schedule {put.Schedule} has no job for {missing}, but had reached {timeMs} at {index}"
                );
            }

            if (job is null)
                continue;
            Require.That(timeMs == next.Current, $"P12: {job} exists, but the next occurrence was {next.Current}");
            RequireDue(job);
            next.MoveNext();
        }
    }

    private static bool EndsPause(Operation call) => call.Kind is OperationKind.ResumeSchedule or OperationKind.DeleteSchedule;

    /// <summary>A job may have been created before or after each call of its own entry.</summary>
    private void RequireDue(FiredJob job)
    {
        long timeMs = job.ScheduledForMs;
        Require.That(timeMs <= stampOf(job.Index), $"P12: {job} was created before its time");
        Require.That(!IsPausedAt(job.Index), $"P12: {job} was created while the schedule was paused");
        Require.That(
            _puts
                .Where(call => call.Index == job.Index)
                .Append(_puts.Last(call => call.Index < job.Index))
                .Any(call => call.Timing!.IsBeforeEnd(timeMs)),
            $"P12: {job} is not before the end of the schedule"
        );
        Require.That(
            !_gaps.Exists(gap => gap.Index < job.Index && timeMs >= gap.FromMs && timeMs <= gap.ThroughMs),
            $"P12: a later end brought back {job}"
        );
    }

    /// <summary>Returns whether the schedule was paused at any point between a time and an entry.</summary>
    private bool WasPaused(long fromMs, LogIndex until) =>
        all.Any(pause =>
            pause.Kind == OperationKind.PauseSchedule
            && pause.Index <= until
            && !all.Any(end => EndsPause(end) && end.Place.CompareTo(pause.Place) > 0 && stampOf(end.Index) < fromMs)
        );

    /// <summary>Returns whether the schedule was definitely paused throughout an entry.</summary>
    private bool IsPausedAt(LogIndex index) =>
        all.Any(pause =>
            pause.Kind == OperationKind.PauseSchedule
            && pause.Index < index
            && !all.Any(end => EndsPause(end) && end.Index >= pause.Index && end.Index <= index)
        );
}
