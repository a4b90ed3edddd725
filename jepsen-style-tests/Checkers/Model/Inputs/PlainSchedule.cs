using System.Text;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.MessagePack;

namespace RaftQueue.Checkers.Model;

/// <summary>A recurring schedule as a caller specifies it, in simple types.</summary>
public sealed record PlainSchedule
{
    public string? Cron { get; init; }
    public string? TimeZone { get; init; }
    public DayMatch DayMatch { get; init; }
    public long? EveryMs { get; init; }
    public int? EveryMonths { get; init; }
    public long? StartAtMs { get; init; }
    public long? EndAtMs { get; init; }
    public MissedChoice Missed { get; init; }
    public bool SkipsOverlap { get; init; }
    public string Queue { get; init; } = "a";
    public PlainJob Job { get; init; } = new();

    /// <summary>The encoding from which this schedule was read, if any. It has details that the simple types omit.</summary>
    internal byte[]? Source { get; init; }

    public void Write(
        in MessagePackWriter writer,
        ReadOnlySpan<byte> name,
        in CommandEnvelope envelope = default,
        WriteCondition condition = default
    ) => PutScheduleCommand.Write(writer, envelope, name, ToSpec(), condition);

    internal static byte[] Encode(scoped in ScheduleSpec spec)
    {
        using var encoded = new PooledBuffer();
        spec.Write(new MessagePackWriter(encoded));
        return encoded.WrittenSpan.ToArray();
    }

    internal bool IsSameDefinition(PlainSchedule other) =>
        TimeZone == other.TimeZone && EncodeWithoutZone().SequenceEqual(other.EncodeWithoutZone());

    /// <summary>Returns whether both have the same occurrences, given the same zone and end.</summary>
    internal bool HasSamePattern(PlainSchedule other) =>
        (Cron, DayMatch, EveryMs, EveryMonths, StartAtMs)
        == (other.Cron, other.DayMatch, other.EveryMs, other.EveryMonths, other.StartAtMs);

    private byte[] EncodeWithoutZone() =>
        Encode(
            (Source is not null && ScheduleSpec.TryRead(Source, out ScheduleSpec read) ? read : ToSpec()) with
            {
                TimeZone = [],
            }
        );

    private ScheduleSpec ToSpec()
    {
        using var enqueue = new PooledBuffer();
        var body = new MessagePackWriter(enqueue);
        EnqueueCommand.WriteStart(body, default, Encoding.UTF8.GetBytes(Queue), single: true, jobCount: 1);
        Job.Write(body);
        return new ScheduleSpec
        {
            Cron = Encoding.UTF8.GetBytes(Cron ?? ""),
            TimeZone = Encoding.UTF8.GetBytes(TimeZone ?? ""),
            DayMatch = DayMatch,
            EveryMs = EveryMs,
            EveryMonths = EveryMonths,
            StartAtMs = StartAtMs,
            EndAtMs = EndAtMs,
            Missed = Missed,
            SkipsOverlap = SkipsOverlap,
            Job = "{}"u8,
            Enqueue = enqueue.WrittenSpan.ToArray(),
        };
    }
}
