using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>Backfills, which create a new job for every occurrence or for none.</summary>
public sealed partial class JobModel
{
    private const long MaxBackfillBytes = 16 * 1024 * 1024;

    /// <summary>Enqueues past occurrences of the definition with this tag, regardless of a pause or an unfinished job.</summary>
    public string Backfill(string name, long tag, IReadOnlyList<long> times, (Int128 Key, Int128 Body)? key = null)
    {
        if (BeginWrite(name, key, condition: default) is { } response)
            return response;
        ModelSchedule schedule = _schedules[name];
        long?[] successors = [.. times.Skip(1), schedule.Times is [var upcoming, ..] ? upcoming : null];
        PlainJob[] jobs = [.. times.Zip(successors, (time, next) => schedule.JobAt(time, next, Now))];
        ResultCode code = tag == schedule.Tag ? CheckBackfill(schedule.Spec.Queue, jobs) : ResultCode.VersionMismatch;
        Coverage.Add($"backfills {code}");
        if (code != ResultCode.Ok)
            return Head(code);

        ModelQueue queue = Queue(schedule.Spec.Queue) ?? AddQueue(schedule.Spec.Queue);
        List<(long, ulong)> created = [];
        foreach ((long time, PlainJob job) in times.Zip(jobs))
        {
            (_firing, _firedFor) = (schedule, time);
            (schedule.Last, bool isNew, _) = EnqueueOne(queue, job, owner: 0);
            Require.That(isNew, $"P12: the backfill of {name} at {Index} has no new job for {time}");
            created.Add((time, schedule.Last.Sequence));
        }

        _firing = null;
        if (jobs is [{ Key: not null }, _, ..])
            Coverage.Add("backfills whose unique windows had ended");
        UpdateTimer(schedule);
        return Accept(key, Rows([ResultText.Backfilled(tag, created)]));
    }

    private ResultCode CheckBackfill(string name, PlainJob[] jobs)
    {
        ModelQueue? queue = Queue(name);
        if (queue is null && !HasRoomForQueue)
            return ResultCode.TooManyQueues;
        // The model does not know the encoding of the other fields, so its callers avoid sizes just below the limit.
        if (jobs.Length > 1 && jobs.Sum(job => (long)(job.Payload?.Length ?? 0)) > MaxBackfillBytes)
            return ResultCode.BackfillTooLarge;
        if (StateIsFull)
            return ResultCode.StateFull;
        if (KeyOf(queue, jobs[0]) is { } unique)
        {
            bool isHeld = queue is not null && Holder(queue, unique) is { } holder && !Lines.Succeeds(jobs[0], holder);
            if (isHeld || jobs.SkipLast(1).Any(job => job is not { Key: not null, Until: UniqueUntil.Window, WindowMs: 0 }))
                return ResultCode.UniqueConflict;
        }

        if (jobs.Length > queue?.Settings.MaxJobs)
            return ResultCode.BatchTooLarge;
        if (queue?.Unfinished + jobs.Length > queue?.Settings.MaxJobs)
            return ResultCode.QueueFull;
        return ExceededQuota([name])?.Code ?? ResultCode.Ok;
    }
}
