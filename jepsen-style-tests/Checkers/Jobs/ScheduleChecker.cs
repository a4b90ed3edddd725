using RaftQueue.Primitives;

namespace RaftQueue.Checkers;

/// <summary>
/// Checks property P12: each occurrence of a recurring schedule enqueues exactly one job, across failovers, restarts and clock
/// jumps. O(n²) in the number of calls on a schedule.
/// </summary>
/// <remarks>
/// The expected occurrences are derived from the requests: one period after the schedule was put, and so on until it was put with
/// a different period or deleted. An occurrence has no job only if the schedule was paused or the queue rejected the job. A
/// paused schedule does not fire, and each manual run creates one job.
/// </remarks>
public static class ScheduleChecker
{
    /// <summary>Checks the run and returns the number of schedule occurrences (fire times) that were checked.</summary>
    public static int Check(RunRecord record)
    {
        ArgumentNullException.ThrowIfNull(record);
        int checkedCount = 0;
        foreach (ShardGroundTruth shard in record.Truth?.Shards ?? [])
        {
            IEnumerable<Operation> accepted = record
                .History.Operations.Where(call =>
                    call is { Schedule: not null, IsOk: true, Replayed: false } && call.Shard == shard.Shard
                )
                .OrderBy(call => call.Index.Value);
            foreach (IGrouping<string?, Operation> calls in accepted.GroupBy(call => call.Schedule))
            {
                HashSet<long> rejected =
                [
                    .. shard.RejectedFires.Where(fire => fire.Schedule == calls.Key).Select(fire => fire.ScheduledForMs),
                ];
                checkedCount += CheckSchedule(
                    [.. calls],
                    [.. shard.Fired.Where(job => job.Schedule == calls.Key)],
                    rejected,
                    shard.StampOf
                );
            }
        }

        return checkedCount;
    }

    /// <summary>Checks one schedule and returns the number of occurrences checked.</summary>
    /// <param name="calls">The accepted calls on the schedule, in log order.</param>
    /// <param name="jobs">The schedule's jobs, in log order.</param>
    /// <param name="rejected">The occurrences whose job the queue rejected, in Unix ms.</param>
    /// <param name="stampOf">Returns the timestamp of an entry in Unix ms.</param>
    public static int CheckSchedule(
        IReadOnlyList<Operation> calls,
        IReadOnlyList<FiredJob> jobs,
        IReadOnlySet<long> rejected,
        Func<LogIndex, long> stampOf
    )
    {
        ArgumentNullException.ThrowIfNull(rejected);
        ArgumentNullException.ThrowIfNull(stampOf);
        List<FiredJob> fired = [.. jobs];
        foreach (Operation run in calls.Where(call => call.Kind == OperationKind.RunSchedule))
            Require.That(
                fired.Remove(new FiredJob(run.Schedule!, stampOf(run.Index), run.Index)),
                $"P12: {run} did not create a job"
            );

        List<Operation> puts = [.. calls.Where(call => call.Kind is OperationKind.PutSchedule or OperationKind.DeleteSchedule)];
        int checkedCount = 0;
        long? everyMs = null;
        for (int i = 0; i < puts.Count; i++)
        {
            // A PUT that does not change the schedule's period does not change its occurrence times. Two PUTs in one log entry
            // are not checked, because their order is unknown here.
            if (puts[i].EveryMs == everyMs)
                continue;
            everyMs = puts[i].EveryMs;
            LogIndex end = puts.Skip(i).FirstOrDefault(call => call.EveryMs != everyMs)?.Index ?? new LogIndex(long.MaxValue);
            if (everyMs is not { } every || puts.Count(call => call.Index == puts[i].Index) > 1)
                continue;
            long time = stampOf(puts[i].Index) + every;
            foreach (FiredJob job in fired.Where(job => job.Index > puts[i].Index && job.Index <= end))
            {
                while (time < job.ScheduledForMs && (rejected.Contains(time) || WasPaused(calls, time, job.Index, stampOf)))
                    time += every;
                Require.That(
                    job.ScheduledForMs == time,
                    $"P12: schedule {job.Schedule} has a job for {job.ScheduledForMs} at {job.Index}, "
                        + $"but its next occurrence was {time}"
                );
                Require.That(
                    !IsPausedAt(calls, job.Index),
                    $"P12: schedule {job.Schedule} fired at {job.Index} while it was paused"
                );
                time += every;
                checkedCount++;
            }
        }

        return checkedCount;
    }

    private static bool EndsPause(Operation call) => call.Kind is OperationKind.ResumeSchedule or OperationKind.DeleteSchedule;

    /// <summary>
    /// Returns whether the schedule was paused at any point between the time <c>fromMs</c> and the log entry at index
    /// <c>until</c>.
    /// </summary>
    private static bool WasPaused(IReadOnlyList<Operation> calls, long fromMs, LogIndex until, Func<LogIndex, long> stampOf) =>
        calls.Any(pause =>
            pause.Kind == OperationKind.PauseSchedule
            && pause.Index <= until
            && !calls.Any(end => EndsPause(end) && end.Index > pause.Index && stampOf(end.Index) < fromMs)
        );

    /// <summary>Returns whether the schedule was definitely paused throughout an entry.</summary>
    private static bool IsPausedAt(IReadOnlyList<Operation> calls, LogIndex index) =>
        calls.Any(pause =>
            pause.Kind == OperationKind.PauseSchedule
            && pause.Index < index
            && !calls.Any(end => EndsPause(end) && end.Index >= pause.Index && end.Index <= index)
        );
}
