using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Views;

/// <summary>
/// A reference to the job that another job was moved from or to. It is encoded as <c>[ sequence, shard, slot, queue ]</c>, or as
/// nil for none.
/// </summary>
public ref struct JobReference
{
    private const int RequiredFields = 4;

    public JobId Id;

    /// <summary>The job's queue, or empty if there is no such job.</summary>
    public ReadOnlySpan<byte> Queue;

    public readonly bool IsNone => Queue.IsEmpty;

    public readonly void Write(in MessagePackWriter writer)
    {
        if (IsNone)
        {
            writer.WriteNil();
            return;
        }

        writer.WriteRecordHeader(RequiredFields);
        writer.WriteUInt64(Id.Sequence);
        writer.WriteInt64(Id.Shard.Value);
        writer.WriteInt64(Id.Slot);
        writer.WriteString(Queue);
    }

    public static bool TryRead(scoped ref MessagePackReader reader, out JobReference job)
    {
        job = default;
        if (reader.TryReadNil())
            return true;
        bool isValid =
            reader.TryReadRecordHeader(RequiredFields, out int rest)
            & reader.TryReadUInt64(out ulong sequence)
            & reader.TryReadInt32(out int shard)
            & reader.TryReadInt64(out long slot)
            & reader.TryReadString(out job.Queue);
        job.Id = new JobId(sequence, new ShardId((ushort)shard), slot);
        return isValid && shard is >= 0 and <= ushort.MaxValue && slot is >= 0 and <= JobId.MaxSlot && reader.TryEndRecord(rest);
    }
}
