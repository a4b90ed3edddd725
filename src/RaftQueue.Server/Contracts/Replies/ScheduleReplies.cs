using System.Buffers;
using System.Globalization;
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
        WriteTiming(reply, schedule.Spec);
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
        if (nextRuns.Length == 0 && error is null)
            reply.Member("ended"u8, true);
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

        if (schedule.Tag is { } tag)
            reply.Member("etag"u8, TextOf(tag));
        reply.EndObject();
        return true;
    }

    public static bool TryWriteBackfill(ReplyWriter reply, BackfillOutcome backfill)
    {
        if (backfill.ReadView() is not { } view)
            return false;
        reply.BeginObject();
        reply.BeginArray("jobs"u8);
        foreach ((long timeMs, ulong sequence, long slot) in view.Jobs)
        {
            reply.BeginObject();
            WriteTime(reply, "scheduledFor"u8, timeMs);
            if (sequence != 0)
                reply.Member("id"u8, new JobId(sequence, backfill.Outcome.Shard, slot).ToString());
            reply.EndObject();
        }

        reply.EndArray();
        reply.Member("etag"u8, TextOf(view.Tag));
        reply.EndObject();
        return true;
    }

    /// <summary>Returns an entity tag without its quotes.</summary>
    public static string TextOf(long tag) => tag.ToString("x", CultureInfo.InvariantCulture);

    private static void WriteTiming(ReplyWriter reply, scoped in ScheduleSpec spec)
    {
        if (!spec.Cron.IsEmpty)
            reply.Member("cron"u8, spec.Cron);
        if (spec.EveryMonths is { } months)
            reply.Member("everyMonths"u8, months);
        if (spec.EveryMs is { } everyMs)
            reply.Member("everyMs"u8, everyMs);
        else
            reply.Member("timeZone"u8, spec.TimeZone.IsEmpty ? "UTC"u8 : spec.TimeZone);
        if (!spec.Cron.IsEmpty)
            reply.Member("dayMatch"u8, spec.DayMatch == DayMatch.Both ? "both" : "either");
        WriteTime(reply, "startAt"u8, spec.StartAtMs);
        WriteTime(reply, "endAt"u8, spec.EndAtMs);
    }

    private static void WriteTime(ReplyWriter reply, ReadOnlySpan<byte> name, long? timeMs)
    {
        if (timeMs is null)
            return;
        reply.Name(name);
        reply.Time(timeMs.Value);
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

    /// <summary>Returns the next run times before the end: the stored ones, and then ones that this node computes.</summary>
    /// <param name="error">Why the schedule gets no further times, or null.</param>
    private static long[] Next(scoped in ScheduleView schedule, long nowMs, out string? error)
    {
        error = null;
        long endMs = schedule.Spec.EndAtMs ?? long.MaxValue;
        IEnumerable<long> times = schedule.Times;
        if (schedule.Times.Length <= JobLimits.KnownScheduleTimes / 2 && schedule.KnownThroughMs < endMs - 1)
        {
            var timing = ScheduleTiming.Of([], schedule.Number, schedule.Spec, schedule.KnownThroughMs, schedule.Times.Length);
            if (!Recurrence.TryContinue(timing with { FreeCapacity = NextRuns }, 0, out List<long> further, out string cause))
                error = cause;
            times = times.Concat(further);
        }

        long[] next = [.. times.TakeWhile(time => time < endMs).Take(NextRuns)];
        // A schedule fires only while two times are stored. This node may know a time zone that the leader lacks.
        if (error is null && schedule.Times.Length < 2 && next is [long first, ..] && first < nowMs - JobLimits.MissedScheduleMs)
            error = "The leader has not stored the schedule's next times. Check its log and its disk space.";
        return next;
    }

    private static void WriteError(ReplyWriter reply, long at, string code, string detail)
    {
        reply.BeginObject("lastError"u8);
        WriteTime(reply, "at"u8, at);
        reply.Member("code"u8, code);
        reply.Member("detail"u8, detail);
        reply.EndObject();
    }
}
