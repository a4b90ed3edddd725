using RaftQueue.Primitives;

namespace RaftQueue.Checkers;

/// <summary>
/// P12: each time of a recurring schedule enqueues exactly one job, across failovers, restarts and clock jumps. The times are the calls' words: a period after the
/// schedule was put, and so on until it was put with another one or deleted. A time has no job only if the schedule was paused or
/// the queue refused that fire. A paused schedule does not fire, and each manual run makes one job. O(n²) in the calls of a
/// schedule.
/// </summary>
public static class ScheduleChecker
{
    /// <summary>Checks, and returns how many times it looked at.</summary>
    public static int Check(RunRecord record)
    {
        ArgumentNullException.ThrowIfNull(record);
        int looked = 0;
        foreach (TruthShard shard in record.Truth?.Shards ?? [])
        {
            IEnumerable<Operation> accepted = record.History.Operations
                .Where(call => call is { Schedule: not null, IsOk: true, Replayed: false } && call.Shard == shard.Shard)
                .OrderBy(call => call.Index.Value);
            foreach (IGrouping<string?, Operation> calls in accepted.GroupBy(call => call.Schedule))
            {
                HashSet<long> refused =
                    [.. shard.RefusedFires.Where(fire => fire.Schedule == calls.Key).Select(fire => fire.ScheduledForMs)];
                looked += CheckSchedule([.. calls], [.. shard.Fired.Where(job => job.Schedule == calls.Key)], refused,
                    shard.StampOf);
            }
        }

        return looked;
    }

    /// <summary>Checks one schedule, and returns how many times it looked at.</summary>
    /// <param name="calls">The accepted calls on the schedule, in log order.</param>
    /// <param name="jobs">The schedule's jobs, in log order.</param>
    /// <param name="refused">The times whose fire the queue refused, Unix ms.</param>
    /// <param name="stampOf">The time of an entry, Unix ms.</param>
    public static int CheckSchedule(
        IReadOnlyList<Operation> calls, IReadOnlyList<FiredJob> jobs, IReadOnlySet<long> refused, Func<LogIndex, long> stampOf)
    {
        ArgumentNullException.ThrowIfNull(refused);
        ArgumentNullException.ThrowIfNull(stampOf);
        List<FiredJob> fired = [.. jobs];
        foreach (Operation run in calls.Where(call => call.Kind == OperationKind.RunSchedule))
            Require.That(fired.Remove(new FiredJob(run.Schedule!, stampOf(run.Index), run.Index)), $"P12: {run} made no job");

        List<Operation> puts = [.. calls.Where(call => call.Kind is OperationKind.PutSchedule or OperationKind.DeleteSchedule)];
        int looked = 0;
        long? everyMs = null;
        for (int i = 0; i < puts.Count; i++)
        {
            // One that changes nothing keeps the times; of two in one entry nobody tells the order here.
            if (puts[i].EveryMs == everyMs) continue;
            everyMs = puts[i].EveryMs;
            LogIndex end = puts.Skip(i).FirstOrDefault(call => call.EveryMs != everyMs)?.Index ?? new LogIndex(long.MaxValue);
            if (everyMs is not { } every || puts.Count(call => call.Index == puts[i].Index) > 1) continue;
            long time = stampOf(puts[i].Index) + every;
            foreach (FiredJob job in fired.Where(job => job.Index > puts[i].Index && job.Index <= end))
            {
                while (time < job.ScheduledForMs && (refused.Contains(time) || WasPaused(calls, time, job.Index, stampOf)))
                    time += every;
                Require.That(
                    job.ScheduledForMs == time,
                    $"P12: schedule {job.Schedule} has a job for {job.ScheduledForMs} at {job.Index}; its next time was {time}");
                Require.That(
                    !IsPausedAt(calls, job.Index), $"P12: schedule {job.Schedule} fired at {job.Index} while it was paused");
                time += every;
                looked++;
            }
        }

        return looked;
    }

    private static bool EndsPause(Operation call) => call.Kind is OperationKind.ResumeSchedule or OperationKind.DeleteSchedule;

    /// <summary>Whether a pause was in effect at some moment from a time until an entry.</summary>
    private static bool WasPaused(IReadOnlyList<Operation> calls, long fromMs, LogIndex until, Func<LogIndex, long> stampOf) =>
        calls.Any(pause => pause.Kind == OperationKind.PauseSchedule && pause.Index <= until
            && !calls.Any(end => EndsPause(end) && end.Index > pause.Index && stampOf(end.Index) < fromMs));

    /// <summary>Whether a pause was certainly in effect throughout an entry.</summary>
    private static bool IsPausedAt(IReadOnlyList<Operation> calls, LogIndex index) =>
        calls.Any(pause => pause.Kind == OperationKind.PauseSchedule && pause.Index < index
            && !calls.Any(end => EndsPause(end) && end.Index >= pause.Index && end.Index <= index));
}
