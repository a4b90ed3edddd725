using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

internal sealed partial class RecurringJobs
{
    /// <summary>Enqueues past occurrences, whether or not the schedule is paused or has an unfinished job.</summary>
    public ResultCode Backfill(ReadOnlySpan<byte> body)
    {
        if (!BackfillCommand.TryRead(body, out BackfillCommand command))
            return ResultCode.InvalidCommand;
        if (_schedules.Find(command.Name) is not (not 0 and var slot))
            return ResultCode.ScheduleNotFound;
        if (IsForbidden(slot))
            return ResultCode.Forbidden;
        ScheduleRecord schedule = _schedules.Load(slot);
        if (TagOf(schedule) != command.Tag)
            return ResultCode.VersionMismatch;

        long[] times = command.Times;
        var runs = new Occurrence[times.Length];
        byte[] name = schedule.NameText();
        long? upcomingMs = schedule.Count > 0 ? schedule.Times[0] : null;
        for (int i = 0; i < runs.Length; i++)
        {
            long? nextMs = i + 1 < times.Length ? times[i + 1] : upcomingMs;
            runs[i] = new Occurrence(name, times[i], nextMs, nextMs - times[i] ?? 0);
        }

        var view = new BackfillView(command.Tag, new (long, ulong, long)[runs.Length]);
        if (enqueues.Backfill(SpecOf(schedule).Enqueue, runs, view) is not ResultCode.Ok and var rejected)
            return rejected;
        RecordLastJob(slot);
        if (_entry.NeedsResult)
            view.Write(new MessagePackWriter(_entry.Reply));
        return ResultCode.Ok;
    }
}
