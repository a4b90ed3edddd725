using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>The result of a <see cref="BackfillCommand"/>: <c>[ tag, [ [ time, sequence, slot ], … ] ]</c>.</summary>
/// <param name="Tag">The schedule's entity tag.</param>
/// <param name="Jobs">Each occurrence in Unix ms, with the sequence and slot of its job.</param>
public sealed record BackfillView(long Tag, (long TimeMs, ulong Sequence, long Slot)[] Jobs)
{
    private const int RequiredFields = 2;
    private const int RequiredJobFields = 3;

    internal void Write(in MessagePackWriter writer)
    {
        writer.WriteRecordHeader(RequiredFields);
        writer.WriteInt64(Tag);
        writer.WriteArrayHeader(Jobs.Length);
        foreach ((long timeMs, ulong sequence, long slot) in Jobs)
        {
            writer.WriteRecordHeader(RequiredJobFields);
            writer.WriteInt64(timeMs);
            writer.WriteUInt64(sequence);
            writer.WriteInt64(slot);
        }
    }

    /// <summary>Returns null if the result is malformed.</summary>
    public static BackfillView? Read(MessagePackReader reader)
    {
        if (!reader.TryReadRecordHeader(RequiredFields, out _) || !reader.TryReadInt64(out long tag))
            return null;
        if (!reader.TryReadArrayHeader(out int count) || count > JobLimits.MaxBackfillJobs)
            return null;
        var view = new BackfillView(tag, new (long, ulong, long)[count]);
        foreach (ref (long TimeMs, ulong Sequence, long Slot) job in view.Jobs.AsSpan())
        {
            if (!reader.TryReadRecordHeader(RequiredJobFields, out int rest) || !reader.TryReadInt64(out job.TimeMs))
                return null;
            if (!reader.TryReadUInt64(out job.Sequence) || !reader.TryReadInt64(out job.Slot) || !reader.TryEndRecord(rest))
                return null;
        }

        return view;
    }
}
