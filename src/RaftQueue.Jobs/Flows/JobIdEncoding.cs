using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>Encodes the id of a job in any shard as the record <c>[ sequence, shard, slot ]</c>.</summary>
internal static class JobIdEncoding
{
    private const int RequiredFields = 3;

    /// <summary>Appends the id to a record as an optional field.</summary>
    public static void WriteOptional(scoped ref RecordWriter record, in MessagePackWriter writer, JobId? job)
    {
        if (!record.BeginOptional(job is not null))
            return;
        JobId id = job.GetValueOrDefault();
        writer.WriteRecordHeader(RequiredFields);
        writer.WriteUInt64(id.Sequence);
        writer.WriteInt64(id.Shard.Value);
        writer.WriteInt64(id.Slot);
    }

    public static bool TryRead(scoped ref MessagePackReader reader, out JobId? job)
    {
        bool isValid =
            reader.TryReadRecordHeader(RequiredFields, out int rest)
            & reader.TryReadUInt64(out ulong sequence)
            & reader.TryReadInt32(out int shard)
            & reader.TryReadInt64(out long slot);
        job = new JobId(sequence, new ShardId((ushort)shard), slot);
        return isValid && shard is >= 0 and <= ushort.MaxValue && slot is >= 0 and <= JobId.MaxSlot && reader.TryEndRecord(rest);
    }
}
