using System.Text;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;
using RaftQueue.JobService;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.Server.Contracts;

/// <summary>
/// Writes recurring schedules as responses. Writing returns false if the state machine's result cannot be decoded.
/// </summary>
internal static class ScheduleReplies
{
    private const int NextRuns = 5;

    public static bool TryWrite(ReplyWriter reply, ShardId shard, scoped ref MessagePackReader body)
    {
        if (!ScheduleView.TryRead(ref body, out ScheduleView schedule))
            return false;
        if (!ScheduleDefinition.TryReadQueue(schedule.Spec, out ReadOnlySpan<byte> queue))
            return false;
        reply.BeginObject();
        reply.Member("name"u8, schedule.Name);
        if (schedule.Spec.EveryMs is { } everyMs)
        {
            reply.Member("everyMs"u8, everyMs);
        }
        else
        {
            reply.Member("cron"u8, schedule.Spec.Cron);
            reply.Member("timeZone"u8, schedule.Spec.TimeZone.IsEmpty ? "UTC"u8 : schedule.Spec.TimeZone);
        }

        reply.Member("queue"u8, queue);
        reply.Name("job"u8);
        reply.JsonText(schedule.Spec.Job);
        reply.Member(
            "missed"u8,
            schedule.Spec.Missed switch
            {
                MissedChoice.All => "all",
                MissedChoice.Skip => "skip",
                _ => "one",
            }
        );
        reply.Member("overlap"u8, schedule.Spec.SkipsOverlap ? "skip" : "allow");
        reply.Member("paused"u8, schedule.Paused);
        reply.BeginArray("nextRuns"u8);
        foreach (long time in Next(schedule))
            reply.Time(time);
        reply.EndArray();
        if (schedule.LastSequence != 0)
            reply.Member("lastJob"u8, new JobId(schedule.LastSequence, shard, schedule.LastSlot).ToString());
        if (schedule.ErrorAtMs is { } at)
            WriteError(reply, at, schedule.Error);
        reply.EndObject();
        return true;
    }

    /// <summary>Returns the next run times: those stored in the state, followed by ones that this node computes.</summary>
    private static IEnumerable<long> Next(scoped in ScheduleView schedule)
    {
        Recurrence? recurrence = null;
        if (schedule.Spec.EveryMs is { } everyMs)
            recurrence = Recurrence.Every(everyMs);
        else if (
            Recurrence.TryFindZone(
                schedule.Spec.TimeZone.IsEmpty ? null : Encoding.UTF8.GetString(schedule.Spec.TimeZone),
                out TimeZoneInfo? zone
            )
        )
            Recurrence.TryFromCron(Encoding.UTF8.GetString(schedule.Spec.Cron), zone, out recurrence, out _);
        IEnumerable<long> further = recurrence?.Next(schedule.KnownThroughMs, NextRuns) ?? [];
        return schedule.Times.Concat(further).Take(NextRuns);
    }

    private static void WriteError(ReplyWriter reply, long at, ResultCode code)
    {
        Problem problem = Outcomes.Refused(code) ?? Outcomes.Unknown;
        reply.BeginObject("lastError"u8);
        reply.Name("at"u8);
        reply.Time(at);
        reply.Member("code"u8, problem.Code.Text);
        reply.Member("detail"u8, problem.Detail);
        reply.EndObject();
    }
}
