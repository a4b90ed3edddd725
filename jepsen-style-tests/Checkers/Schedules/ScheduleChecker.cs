using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Checkers;

/// <summary>
/// Checks property P12: each occurrence of a recurring schedule enqueues exactly one job, across failovers, restarts and clock
/// jumps. O(n²) in the number of calls on a schedule.
/// </summary>
/// <remarks>
/// The occurrences are derived from the requests, and <see cref="TimingChecker"/> compares them with the jobs. Apart from those,
/// a manual run creates one job, an accepted backfill one for each occurrence of its period, and nothing else creates any.
/// <see cref="ConditionChecker"/> checks entity tags and conditions.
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
            IEnumerable<Operation> decided = record
                .History.Operations.Where(call =>
                    call is { Schedule: not null, Replayed: false }
                    && (call.IsOk || call.Code == ResultCode.VersionMismatch)
                    && call.Shard == shard.Shard
                )
                .OrderBy(call => call.Place);
            foreach (IGrouping<string?, Operation> calls in decided.GroupBy(call => call.Schedule))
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
    /// <param name="calls">The calls on the schedule that were accepted or failed their condition, in log order.</param>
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
        ConditionChecker.Check(calls);
        List<Operation> accepted = [.. calls.Where(call => call.Code == ResultCode.Ok)];
        List<FiredJob> fired = [.. jobs];
        List<TimingChecker> timings = [];
        TimingChecker? current = null;
        foreach (Operation call in accepted)
        {
            if (call.Kind == OperationKind.DeleteSchedule || (call.Timing is { } timing && current?.Continues(timing) != true))
            {
                current?.ReplacedAt = call.Index;
                current = call.Timing is null ? null : new(call, isCreation: current is null, accepted, rejected, stampOf);
                if (current is not null)
                    timings.Add(current);
            }

            current?.Add(call);
            foreach (long time in RequestedTimes(call, current, stampOf))
                Require.That(fired.Remove(new(call.Schedule!, time, call.Index)), $"P12: {call} created no job for {time}");
        }

        foreach (FiredJob job in fired)
            Require.That(timings.Exists(timing => timing.Covers(job)), $"P12: {job} was created while there was no schedule");
        timings.ForEach(timing => timing.Check(fired.FindAll(timing.Covers)));
        return fired.Count;
    }

    /// <summary>Returns the times for which a call itself creates jobs.</summary>
    private static IEnumerable<long> RequestedTimes(Operation call, TimingChecker? current, Func<LogIndex, long> stampOf) =>
        call.Kind switch
        {
            OperationKind.RunSchedule => [stampOf(call.Index)],
            OperationKind.BackfillSchedule when current?.Latest is { } timing => timing
                .After(call.Period.FromMs - 1)
                .TakeWhile(time => time < call.Period.ToMs && timing.IsBeforeEnd(time)),
            _ => [],
        };
}
