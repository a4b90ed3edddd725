using System.Buffers;
using System.Text.Json;
using RaftQueue.Jobs;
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
    private const int MaxJobDepth = 128;

    public static bool TryWrite(ReplyWriter reply, Caller caller, ShardId shard, scoped ref MessagePackReader body, long nowMs)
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
            reply.Member("dayMatch"u8, schedule.Spec.DayMatch == DayMatch.Both ? "both" : "either");
        }

        reply.Member("queue"u8, queue);
        reply.Name("job"u8);
        reply.JsonText(caller.ReadsPayloads ? schedule.Spec.Job : WithoutPayload(schedule.Spec.Job));
        if (!caller.ReadsPayloads)
            reply.Member("payloadHidden"u8, true);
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
        long[] nextRuns = Next(schedule, nowMs, out string? error);
        reply.BeginArray("nextRuns"u8);
        foreach (long time in nextRuns)
            reply.Time(time);
        reply.EndArray();
        if (schedule.LastSequence != 0)
            reply.Member(
                "lastJob"u8,
                new JobId(schedule.LastSequence, schedule.LastShard ?? shard, schedule.LastSlot).ToString()
            );
        if (error is not null)
        {
            WriteError(reply, nowMs, "cannot_advance", error);
        }
        else if (schedule.ErrorAtMs is { } at)
        {
            Problem problem = Outcomes.Rejected(schedule.Error) ?? Outcomes.Unknown;
            WriteError(reply, at, problem.Code.Text, problem.Detail);
        }

        reply.EndObject();
        return true;
    }

    private static ReadOnlySpan<byte> WithoutPayload(ReadOnlySpan<byte> job)
    {
        using JsonDocument document = JsonDocument.Parse(job.ToArray(), new JsonDocumentOptions { MaxDepth = MaxJobDepth });
        var output = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(output))
        {
            writer.WriteStartObject();
            foreach (JsonProperty member in document.RootElement.EnumerateObject())
            {
                if (member.Name is not ("payload" or "payloadBase64" or "headers"))
                    member.WriteTo(writer);
            }

            writer.WriteEndObject();
        }

        return output.WrittenSpan;
    }

    /// <summary>Returns the next run times: those stored in the state, followed by ones that this node computes.</summary>
    /// <param name="error">Why the schedule gets no further times, or null.</param>
    private static long[] Next(scoped in ScheduleView schedule, long nowMs, out string? error)
    {
        error = null;
        long[] times = schedule.Times;
        if (times.Length > JobLimits.KnownScheduleTimes / 2)
            return times[..NextRuns];
        var timing = ScheduleTiming.Of([], schedule.Number, schedule.Spec, schedule.KnownThroughMs, times.Length);
        if (!Recurrence.TryContinue(timing with { FreeCapacity = NextRuns }, 0, out List<long> further, out string cause))
            error = cause;
        long[] next = [.. times.Concat(further).Take(NextRuns)];
        // A schedule fires only while two times are stored. This node may know a time zone that the leader lacks.
        if (error is null && times.Length < 2 && next[0] < nowMs - JobLimits.MissedScheduleMs)
            error = "The leader has not stored the schedule's next times. Check its log and its disk space.";
        return next;
    }

    private static void WriteError(ReplyWriter reply, long at, string code, string detail)
    {
        reply.BeginObject("lastError"u8);
        reply.Name("at"u8);
        reply.Time(at);
        reply.Member("code"u8, code);
        reply.Member("detail"u8, detail);
        reply.EndObject();
    }
}
