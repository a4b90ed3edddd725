using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>
/// The next run times of one schedule, computed by the leader: <c>[ name, number, after, [ time, … ] ]</c>. An item applies
/// only if <see cref="Number"/> is the current version of the schedule's timing and the stored run times end exactly at
/// <see cref="AfterMs"/>, so a duplicate or outdated item has no effect.
/// </summary>
public ref struct ScheduleTimesItem
{
    private const int RequiredFields = 4;

    public ReadOnlySpan<byte> Name;
    public ulong Number;
    public long AfterMs;
    public int Count;

    /// <summary>
    /// A reader positioned at the first of <see cref="Count"/> times, in Unix ms. They are strictly increasing and later than
    /// <see cref="AfterMs"/>.
    /// </summary>
    public MessagePackReader Times;

    public static void Write(
        in MessagePackWriter writer,
        ReadOnlySpan<byte> name,
        ulong number,
        long afterMs,
        ReadOnlySpan<long> times
    )
    {
        writer.WriteRecordHeader(RequiredFields);
        writer.WriteString(name);
        writer.WriteUInt64(number);
        writer.WriteInt64(afterMs);
        writer.WriteArrayHeader(times.Length);
        foreach (long time in times)
            writer.WriteInt64(time);
    }

    public static bool TryRead(scoped ref MessagePackReader reader, out ScheduleTimesItem item)
    {
        item = default;
        if (!reader.TryReadRecordHeader(RequiredFields, out int rest) || !reader.TryReadQueueName(out item.Name))
            return false;
        if (!reader.TryReadUInt64(out item.Number) || !reader.TryReadInt64(out item.AfterMs))
            return false;
        if (!reader.TryReadArrayHeader(out item.Count) || item.Count > JobLimits.KnownScheduleTimes)
            return false;
        item.Times = reader;
        long before = item.AfterMs;
        for (int i = 0; i < item.Count; i++)
        {
            if (!reader.TryReadInt64(out long time) || time <= before || time > JobLimits.MaxTimeMs)
                return false;
            before = time;
        }

        return reader.TryEndRecord(rest);
    }
}
