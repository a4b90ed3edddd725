using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>A recurring schedule as the API specification describes it.</summary>
public sealed class ModelSchedule
{
    public string Name { get; init; } = "";

    /// <summary>The schedule's id, which changes whenever its timing is changed.</summary>
    public ulong Number { get; set; }

    /// <summary>The entity tag, which changes with the definition. It is 0 until the schedule has one.</summary>
    public long Tag { get; set; }

    public PlainSchedule Spec { get; set; } = new();

    public bool Paused { get; set; }

    /// <summary>Whether the first occurrence was refused and waits for capacity.</summary>
    public bool IsPostponed { get; set; }

    public long KnownThrough { get; set; }

    /// <summary>The occurrences recorded in the log that have not fired yet.</summary>
    public List<long> Times { get; } = [];

    /// <summary>The time between a passed end and its extension, while occurrences before it are still unknown.</summary>
    public (long From, long Through)? Gap { get; set; }

    /// <summary>Whether no occurrence remains before the end.</summary>
    public bool HasEnded => Times.FirstOrDefault(KnownThrough + 1) >= Spec.EndAtMs;

    /// <summary>The job that the schedule enqueued most recently.</summary>
    public ModelJob? Last { get; set; }

    /// <summary>The sequence number of the last job from before the schedule moved to this shard, or 0.</summary>
    public ulong LastInOtherShard { get; init; }

    public long? ErrorAt { get; set; }

    public ResultCode Error { get; set; }

    /// <summary>The time for which the schedule's timer is set, or null if it is not set.</summary>
    internal long? TimerAt { get; set; }

    /// <summary>The sequence number of the last job in any shard, or 0.</summary>
    internal ulong LastSequence => Last?.Sequence ?? LastInOtherShard;

    /// <summary>
    /// Returns the job of an occurrence. Its unique window begins then, and does not reach the next occurrence if it is within an
    /// hour and 5% of the period.
    /// </summary>
    internal PlainJob JobAt(long time, long? next, long now) => JobAt(time, next, next - time, now);

    /// <summary>Returns the job of a manual run, whose period is the one between the next two occurrences.</summary>
    internal PlainJob ManualJob(long now) =>
        Times is [var next, var second, ..] && !Paused ? JobAt(now, next, second - next, now) : Spec.Job;

    internal string Text(VersionGates gates) =>
        Text(
            Name,
            Number,
            Spec,
            gates.HasScheduleConditions ? Tag : null,
            Gap,
            Paused,
            KnownThrough,
            Times,
            LastSequence,
            ErrorAt,
            Error
        );

    internal static string Text(
        string name,
        ulong number,
        PlainSchedule spec,
        long? tag,
        (long From, long Through)? gap,
        bool paused,
        long through,
        IEnumerable<long> times,
        ulong last,
        long? errorAt,
        ResultCode error
    ) =>
        $"{name} {number} {spec.Cron}{spec.EveryMs}{(spec.EveryMonths is { } months ? $"{months} months" : "")} "
        + $"in {spec.TimeZone} from {spec.StartAtMs} until {spec.EndAtMs} without {gap} tag {tag} "
        + $"paused:{paused} through {through} [{string.Join(",", times)}] last {last} error {errorAt} {error}";

    private PlainJob JobAt(long time, long? next, long? periodMs, long now)
    {
        long endMs = time + Spec.Job.WindowMs;
        long differenceMs = Math.Abs(Spec.Job.WindowMs - periodMs ?? long.MaxValue);
        if (differenceMs <= 3_600_000 && 100 * differenceMs <= 5 * Spec.Job.WindowMs)
            endMs = Math.Min(endMs, next!.Value - 1);
        return Spec.Job with { WindowMs = Math.Max(0, endMs - now) };
    }
}
