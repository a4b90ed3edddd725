using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests.Recurring;

/// <summary>A shard with the schedule "s", and a leader that supplies its times. Times are counted in days.</summary>
internal sealed class ScheduleShard(byte version = 5) : IDisposable
{
    public const long DayMs = 86_400_000;

    /// <summary>The expression whose occurrences are every 30 days. Any other is daily.</summary>
    public const string MonthlyCron = "0 0 1 * *";

    /// <summary>The zone in which an expression's occurrences are half a day later.</summary>
    public const string West = "Etc/GMT+12";

    public static readonly PlainSchedule Daily = new() { EveryMs = DayMs, Missed = MissedChoice.All };

    private const long DayZeroMs = 300 * DayMs;

    public Shard Shard { get; } = new() { ClusterVersion = version, Now = DayZeroMs };

    /// <summary>The occurrence of each job so far.</summary>
    public List<double> Fired { get; } = [];

    public ScheduleView View => Shard.Replica.Schedule("s");

    public long Tag => View.Tag!.Value;

    public static long Day(double day) => DayZeroMs + (long)(day * DayMs);

    public ResultCode Try(CommandType type, byte[] body)
    {
        ResultCode code = Shard.RunAs(null, type, body);
        foreach (JobId id in Shard.Replica.Output.Created!)
            Fired.Add((Shard.Replica.Snapshot(id)!.ScheduledFor!.Value - DayZeroMs) / (double)DayMs);
        return code;
    }

    public ResultCode TryPut(PlainSchedule schedule, WriteCondition condition = default, (int, int)? key = null) =>
        Try(CommandType.PutSchedule, Bodies.PutSchedule("s", schedule, key, condition));

    public void Put(PlainSchedule schedule) => Assert.Equal(ResultCode.Ok, TryPut(schedule));

    public ResultCode Backfill(params double[] days) =>
        Try(CommandType.BackfillSchedule, Bodies.Backfill("s", Tag, [.. days.Select(Day)]));

    /// <summary>Sets the clock, without applying an entry.</summary>
    public void SkipTo(double day) => Shard.Now = Day(day);

    /// <summary>Sets the clock, and lets the leader supply times until the schedule needs no more.</summary>
    public void RunTo(double day)
    {
        SkipTo(day);
        Try(CommandType.Tick, Bodies.Empty());
        while (Shard.Store.AwaitingTimes().SingleOrDefault() is { } timing)
        {
            long[] times = [.. Enumerable.Range(0, timing.FreeCapacity).Select(i => Next(timing) + (i * PeriodOf(timing)))];
            Try(CommandType.ScheduleTimes, Bodies.ScheduleTimes("s", timing.Number, timing.AfterMs, times));
        }
    }

    public void Dispose()
    {
        Capacity.ByteRecount.Check(Shard.Replica);
        Shard.Dispose();
    }

    private static long PeriodOf(ScheduleTiming timing) => timing.EveryMs ?? (timing.Cron == MonthlyCron ? 30 * DayMs : DayMs);

    private static long Next(ScheduleTiming timing)
    {
        long firstMs =
            timing.Cron is null ? timing.StartAtMs ?? timing.AfterMs
            : timing.TimeZone == West ? DayMs / 2
            : 0;
        return timing.AfterMs < firstMs
            ? firstMs
            : timing.AfterMs + PeriodOf(timing) - ((timing.AfterMs - firstMs) % PeriodOf(timing));
    }
}
