using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>A recurring schedule as the API specification describes it.</summary>
public sealed class ModelSchedule
{
    public string Name { get; init; } = "";

    /// <summary>The schedule's id, which changes whenever its timing is changed.</summary>
    public ulong Number { get; set; }

    public PlainSchedule Spec { get; set; } = new();

    public bool Paused { get; set; }

    /// <summary>Whether the first occurrence was refused and waits for capacity.</summary>
    public bool IsPostponed { get; set; }

    public long KnownThrough { get; set; }

    /// <summary>The occurrences recorded in the log that have not fired yet.</summary>
    public List<long> Times { get; } = [];

    /// <summary>The job that the schedule enqueued most recently.</summary>
    public ModelJob? Last { get; set; }

    /// <summary>The sequence number of the last job from before the schedule moved to this shard, or 0.</summary>
    public ulong LastInOtherShard { get; init; }

    public long? ErrorAt { get; set; }

    public ResultCode Error { get; set; }

    /// <summary>The time for which the schedule's timer is set, or null if it is not set.</summary>
    internal long? TimerAt { get; set; }

    /// <summary>
    /// Returns the job of the occurrence before <see cref="Times"/>, or of a manual run if the time is null. Its unique window
    /// begins then, and does not reach the next occurrence if it is within an hour and 5% of the period.
    /// </summary>
    internal PlainJob JobAt(long? time, long now)
    {
        long endMs = (time ?? now) + Spec.Job.WindowMs;
        long? periodMs = time is null ? (Times.Count > 1 && !Paused ? Times[1] - Times[0] : null) : Times[0] - time;
        long differenceMs = Math.Abs(Spec.Job.WindowMs - periodMs ?? long.MaxValue);
        if (differenceMs <= 3_600_000 && 100 * differenceMs <= 5 * Spec.Job.WindowMs)
            endMs = Math.Min(endMs, Times[0] - 1);
        return Spec.Job with { WindowMs = Math.Max(0, endMs - now) };
    }

    public override string ToString() =>
        Text(
            Name,
            Number,
            Spec.Cron,
            Spec.EveryMs,
            Paused,
            KnownThrough,
            Times,
            Last?.Sequence ?? LastInOtherShard,
            ErrorAt,
            Error
        );

    internal static string Text(
        string name,
        ulong number,
        string? cron,
        long? everyMs,
        bool paused,
        long through,
        IEnumerable<long> times,
        ulong last,
        long? errorAt,
        ResultCode error
    ) =>
        $"{name} {number} {cron}{everyMs} paused:{paused} through {through} [{string.Join(",", times)}] last {last} "
        + $"error {errorAt} {error}";
}
