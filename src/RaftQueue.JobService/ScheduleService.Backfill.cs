using RaftQueue.Jobs;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

public sealed partial class ScheduleService
{
    private const int MaxBackfillAttempts = 5;

    /// <summary>
    /// Enqueues the occurrences from one time until before another. This node computes them, and the shard accepts them only for
    /// the definition that this node has read.
    /// </summary>
    public async Task<BackfillOutcome> BackfillAsync(Caller caller, ScheduleWrite write, long fromMs, long toMs, bool isDryRun)
    {
        caller.RequireName("schedule", write.Name);
        // The schedule may have changed or gone since the first request, so its result is looked up before anything else.
        if (await FindResultAsync(write.Key, ReadConsistency.Linearizable).ConfigureAwait(false) is { } stored)
            return new(stored);
        for (int attempt = 0; attempt < MaxBackfillAttempts; attempt++)
        {
            ReadOutcome[] reads = await ReadAsync(caller, write.Name, ReadConsistency.Linearizable).ConfigureAwait(false);
            if (Array.Exists(reads, static read => !read.Decided))
                return new(CommandOutcome.NotApplied(default, NotAppliedReason.NoLeader));
            ReadOutcome read = reads.FirstOrDefault(static one => one.Found, reads[0]);
            BackfillOutcome plan = Plan(read, write.Condition, fromMs, toMs);
            if (isDryRun || plan.Planned is not { Jobs.Length: > 0 } planned)
                return plan;
            CommandOutcome outcome = await node.SubmitAsync(
                    caller,
                    read.Shard,
                    CommandType.BackfillSchedule,
                    Body(read, write, planned)
                )
                .ConfigureAwait(false);
            if (outcome.Code is not (ResultCode.VersionMismatch or ResultCode.ScheduleNotFound))
                return new(outcome);
        }

        return new(CommandOutcome.NotApplied(default, NotAppliedReason.Overloaded));
    }

    private static BackfillOutcome Plan(ReadOutcome read, WriteCondition condition, long fromMs, long toMs)
    {
        BackfillOutcome Decide(ResultCode code) => new(CommandOutcome.Applied(read.Shard, read.Index, code, default));
        if (!read.Found)
            return Decide(ResultCode.ScheduleNotFound);
        var reader = new MessagePackReader(read.Result.Span);
        Invariant.That(ScheduleView.TryRead(ref reader, out ScheduleView view), "a schedule can be read");
        if (!condition.HoldsFor(view.Tag))
            return Decide(ResultCode.VersionMismatch);
        BackfillOutcome valid = Decide(ResultCode.Ok);
        if (view.Spec is { EveryMs: not null, StartAtMs: null })
            return valid with { Error = "A schedule with everyMs has past occurrences only if it has startAt." };
        if (
            !Recurrence.TryCreate(
                ScheduleTiming.Of([], view.Number, view.Spec, 0, 0),
                out Recurrence? recurrence,
                out string error
            )
        )
            return valid with { Error = error };
        long endMs = Math.Min(toMs, view.Spec.EndAtMs ?? long.MaxValue);
        long[] times =
        [
            .. recurrence.After(Math.Max(0, fromMs - 1)).TakeWhile(time => time < endMs).Take(JobLimits.MaxBackfillJobs + 1),
        ];
        return times.Length > JobLimits.MaxBackfillJobs
            ? valid with
            {
                Error = $"The period has more than {JobLimits.MaxBackfillJobs:N0} occurrences. Backfill it in parts.",
            }
            : valid with
            {
                Planned = new(view.Tag!.Value, Array.ConvertAll(times, static time => (time, 0UL, 0L))),
            };
    }

    private ReadOnlyMemory<byte> Body(ReadOutcome schedule, ScheduleWrite write, BackfillView planned)
    {
        using var body = new PooledBuffer();
        long[] times = Array.ConvertAll(planned.Jobs, static job => job.TimeMs);
        BackfillCommand.Write(new MessagePackWriter(body), IdempotencyKey.EnvelopeOf(write.Key), write.Name, planned.Tag, times);
        return node.WithRemoteUsage(schedule.Shard, body.WrittenSpan.ToArray(), QueueOf(new(schedule.Result.Span)).ToArray());
    }
}
