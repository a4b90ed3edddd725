using System.Buffers;
using System.Text;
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

    public static bool TryWrite(ReplyWriter reply, Caller caller, ShardId shard, scoped ref MessagePackReader body)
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
        reply.BeginArray("nextRuns"u8);
        foreach (long time in Next(schedule))
            reply.Time(time);
        reply.EndArray();
        if (schedule.LastSequence != 0)
            reply.Member(
                "lastJob"u8,
                new JobId(schedule.LastSequence, schedule.LastShard ?? shard, schedule.LastSlot).ToString()
            );
        if (schedule.ErrorAtMs is { } at)
            WriteError(reply, at, schedule.Error);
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
            Recurrence.TryFromCron(
                Encoding.UTF8.GetString(schedule.Spec.Cron),
                schedule.Spec.DayMatch,
                zone,
                out recurrence,
                out _
            );
        IEnumerable<long> further = recurrence?.Next(schedule.KnownThroughMs, NextRuns) ?? [];
        return schedule.Times.Concat(further).Take(NextRuns);
    }

    private static void WriteError(ReplyWriter reply, long at, ResultCode code)
    {
        Problem problem = Outcomes.Rejected(code) ?? Outcomes.Unknown;
        reply.BeginObject("lastError"u8);
        reply.Name("at"u8);
        reply.Time(at);
        reply.Member("code"u8, problem.Code.Text);
        reply.Member("detail"u8, problem.Detail);
        reply.EndObject();
    }
}
