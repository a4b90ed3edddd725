using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.MessagePack;

namespace RaftQueue.Checkers.Model;

/// <summary>The commands on recurring schedules.</summary>
internal static partial class CommandText
{
    public static PlainSchedule Plain(scoped in ScheduleSpec spec)
    {
        Require.Readable(EnqueueCommand.TryRead(spec.Enqueue, out EnqueueCommand enqueue));
        Require.Readable(JobSpec.TryRead(ref enqueue.Jobs, out JobSpec job));
        return new PlainSchedule
        {
            Cron = ViewText.Text(spec.Cron),
            TimeZone = ViewText.Text(spec.TimeZone),
            DayMatch = spec.DayMatch,
            EveryMs = spec.EveryMs,
            EveryMonths = spec.EveryMonths,
            StartAtMs = spec.StartAtMs,
            EndAtMs = spec.EndAtMs,
            Missed = spec.Missed,
            SkipsOverlap = spec.SkipsOverlap,
            Queue = Text(enqueue.Queue),
            Job = Plain(job),
            Source = PlainSchedule.Encode(spec),
        };
    }

    public static (long From, long Through)? GapOf(scoped in ScheduleView view) =>
        view is { SkipFromMs: { } from, SkipThroughMs: { } through } ? (from, through) : null;

    private static string OnSchedule(JobModel model, CommandType type, ReadOnlySpan<byte> body)
    {
        if (type == CommandType.PutSchedule)
        {
            Require.Readable(PutScheduleCommand.TryRead(body, out PutScheduleCommand put));
            return model.PutSchedule(Text(put.Name), Plain(put.Spec), put.Envelope.Claim, KeyOf(put.Envelope), put.Condition);
        }

        if (type == CommandType.BackfillSchedule)
        {
            Require.Readable(BackfillCommand.TryRead(body, out BackfillCommand backfill));
            return model.Backfill(Text(backfill.Name), backfill.Tag, backfill.Times, KeyOf(backfill.Envelope));
        }

        Require.Readable(ScheduleCommand.TryRead(body, out ScheduleCommand command));
        (string name, (Int128, Int128)? key) = (Text(command.Name), KeyOf(command.Envelope));
        return type switch
        {
            CommandType.DeleteSchedule => model.DeleteSchedule(name, key, command.Condition),
            CommandType.RunSchedule => model.RunSchedule(name, key, command.Condition),
            _ => model.Pause(name, type == CommandType.PauseSchedule, key, command.Condition),
        };
    }

    private static string MovedSchedule(JobModel model, ReadOnlySpan<byte> content)
    {
        var reader = new MessagePackReader(content);
        Require.Readable(ScheduleView.TryRead(ref reader, out ScheduleView view));
        var schedule = new ModelSchedule
        {
            Name = Text(view.Name),
            Tag = view.Tag ?? 0,
            Spec = Plain(view.Spec),
            Paused = view.Paused,
            KnownThrough = view.KnownThroughMs,
            Gap = GapOf(view),
            LastInOtherShard = view.LastSequence,
            ErrorAt = view.ErrorAtMs,
            Error = view.Error,
        };
        schedule.Times.AddRange(view.Times);
        return model.MovedSchedule(schedule);
    }

    private static string ScheduleTimes(JobModel model, ReadOnlySpan<byte> body)
    {
        Require.Readable(ScheduleTimesCommand.TryRead(body, out ScheduleTimesCommand command));
        for (int i = 0; i < command.Count; i++)
        {
            Require.Readable(ScheduleTimesItem.TryRead(ref command.Items, out ScheduleTimesItem item));
            long[] times = new long[item.Count];
            foreach (ref long time in times.AsSpan())
                Require.Readable(item.Times.TryReadInt64(out time));
            model.AddOccurrences(Text(item.Name), item.Number, item.AfterMs, times);
        }

        return ResultText.Head(ResultCode.Ok, false, model.Index);
    }
}
