using System.Text;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.MessagePack;

namespace RaftQueue.Runtime.Tests;

/// <summary>A monthly schedule. Its expected times come from <see cref="TimeZoneInfo"/>, not from the product.</summary>
internal sealed record Subscription(string Name, TimeZoneInfo Zone, long StartMs, int EveryMonths)
{
    public const long DayMs = 86_400_000;

    public long? EndMs { get; init; }

    public string Queue { get; init; } = "billing";

    /// <summary>The job's payload.</summary>
    public int Price { get; init; } = 10;

    /// <summary>A skipped wall time is the end of its gap, and a repeated one is its first instant.</summary>
    public static long InstantOf(DateTime wall, TimeZoneInfo zone)
    {
        while (zone.IsInvalidTime(wall))
            wall = wall.Date.AddHours(wall.Hour).AddMinutes(wall.Minute + 1);
        TimeSpan offset = zone.IsAmbiguousTime(wall) ? zone.GetAmbiguousTimeOffsets(wall).Max() : zone.GetUtcOffset(wall);
        return new DateTimeOffset(wall, offset).ToUnixTimeMilliseconds();
    }

    public DateTime WallTimeOf(int period)
    {
        DateTime anchor = TimeZoneInfo.ConvertTime(DateTimeOffset.FromUnixTimeMilliseconds(StartMs), Zone).DateTime;
        (int years, int month) = Math.DivRem(anchor.Month - 1 + (period * EveryMonths), 12);
        int day = Math.Min(anchor.Day, DateTime.DaysInMonth(anchor.Year + years, month + 1));
        return new DateTime(anchor.Year + years, month + 1, day) + anchor.TimeOfDay;
    }

    public long TimeOf(int period) => period == 0 ? StartMs : InstantOf(WallTimeOf(period), Zone);

    /// <summary>Returns the times before the end.</summary>
    public IEnumerable<long> Times() => Enumerable.InfiniteSequence(0, 1).Select(TimeOf).TakeWhile(time => time < EndMs);

    public byte[] ToPutCommand(NameClaim claim = default)
    {
        using var enqueue = new PooledBuffer();
        EnqueueCommand.WriteStart(new MessagePackWriter(enqueue), default, Encoding.UTF8.GetBytes(Queue), single: true, 1);
        new PlainJob { Payload = $"{Price}" }.Write(new MessagePackWriter(enqueue));
        var spec = new ScheduleSpec
        {
            TimeZone = Encoding.UTF8.GetBytes(Zone.Id),
            EveryMonths = EveryMonths,
            StartAtMs = StartMs,
            EndAtMs = EndMs,
            Missed = MissedChoice.All,
            Job = "{}"u8,
            Enqueue = enqueue.WrittenSpan,
        };
        using var body = new PooledBuffer();
        PutScheduleCommand.Write(new MessagePackWriter(body), new() { Claim = claim }, Encoding.UTF8.GetBytes(Name), spec);
        return body.WrittenSpan.ToArray();
    }
}
