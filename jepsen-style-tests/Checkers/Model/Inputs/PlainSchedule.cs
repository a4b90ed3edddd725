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
    public MissedChoice Missed { get; init; }
    public bool SkipsOverlap { get; init; }
    public string Queue { get; init; } = "a";
    public PlainJob Job { get; init; } = new();

    public void Write(in MessagePackWriter writer, ReadOnlySpan<byte> name)
    {
        using var enqueue = new PooledBuffer();
        var body = new MessagePackWriter(enqueue);
        EnqueueCommand.WriteStart(body, default, Encoding.UTF8.GetBytes(Queue), single: true, jobCount: 1);
        Job.Write(body);
        var spec = new ScheduleSpec
        {
            Cron = Encoding.UTF8.GetBytes(Cron ?? ""),
            TimeZone = Encoding.UTF8.GetBytes(TimeZone ?? ""),
            DayMatch = DayMatch,
            EveryMs = EveryMs,
            Missed = Missed,
            SkipsOverlap = SkipsOverlap,
            Job = "{}"u8,
            Enqueue = enqueue.WrittenSpan,
        };
        PutScheduleCommand.Write(writer, default, name, spec);
    }
}
