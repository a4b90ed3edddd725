using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>
/// Removes finished jobs to make room: <c>[ [ [ slot, sequence ], … ] ]</c>. The leader chooses them with a
/// <see cref="HistoryPlan"/> or a <see cref="FailedJobPlan"/>, and the shard skips those that must be kept.
/// </summary>
public sealed record RemoveHistoryCommand(IReadOnlyList<(long Slot, ulong Sequence)> Jobs)
{
    public const int MaxJobs = 1_000;

    private const int RequiredFields = 1;
    private const int RequiredRowFields = 2;

    public byte[] Encode()
    {
        using var body = new PooledBuffer();
        var writer = new MessagePackWriter(body);
        writer.WriteRecordHeader(RequiredFields);
        writer.WriteArrayHeader(Jobs.Count);
        foreach ((long slot, ulong sequence) in Jobs)
        {
            writer.WriteRecordHeader(RequiredRowFields);
            writer.WriteInt64(slot);
            writer.WriteUInt64(sequence);
        }

        return body.WrittenSpan.ToArray();
    }

    /// <summary>Returns null if the command is malformed.</summary>
    public static RemoveHistoryCommand? Read(ReadOnlySpan<byte> body)
    {
        var reader = new MessagePackReader(body);
        if (
            !reader.TryReadRecordHeader(RequiredFields, out int rest)
            || !reader.TryReadArrayHeader(out int count)
            || count > MaxJobs
        )
            return null;
        var jobs = new (long Slot, ulong Sequence)[count];
        for (int i = 0; i < count; i++)
        {
            if (!reader.TryReadRecordHeader(RequiredRowFields, out int rowRest) || !reader.TryReadInt64(out jobs[i].Slot))
                return null;
            if (!reader.TryReadUInt64(out jobs[i].Sequence) || !reader.TryEndRecord(rowRest))
                return null;
        }

        return reader.TryEndRecord(rest) ? new RemoveHistoryCommand(jobs) : null;
    }
}
