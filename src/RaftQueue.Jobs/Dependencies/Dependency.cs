using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>
/// A reference to a job that another job depends on: <c>[ earlierJob?, sequence?, slot?, shard?, number? ]</c>. It has either
/// <c>earlierJob</c> or a sequence and a slot.
/// </summary>
public readonly record struct Dependency
{
    /// <summary>
    /// The index of an earlier job in the same enqueue command or list of follow-ups. It is used when <see cref="Slot"/> is 0,
    /// which means that the dependency has no id yet.
    /// </summary>
    public int EarlierJob { get; init; }

    public ulong Sequence { get; init; }

    public long Slot { get; init; }

    /// <summary>The dependency's shard, or -1 for the shard that holds the list.</summary>
    public int Shard { get; init; }

    /// <summary>
    /// In an <see cref="AwaitCommand"/>, the subscription number that the sending shard chose to identify reports about this job.
    /// Otherwise 0.
    /// </summary>
    public ulong Number { get; init; }

    public void Write(in MessagePackWriter writer)
    {
        bool hasId = Slot != 0;
        RecordWriter record = writer.WriteRecordHeader(0);
        if (record.BeginOptional(!hasId))
            writer.WriteInt64(EarlierJob);
        if (record.BeginOptional(hasId))
            writer.WriteUInt64(Sequence);
        if (record.BeginOptional(hasId))
            writer.WriteInt64(Slot);
        if (record.BeginOptional(hasId && Shard >= 0))
            writer.WriteInt64(Shard);
        if (record.BeginOptional(hasId && Number != 0))
            writer.WriteUInt64(Number);
    }

    internal static bool TryRead(scoped ref MessagePackReader reader, out Dependency dependency)
    {
        ulong? earlierJob = null;
        ulong? sequence = null;
        long slot = 0;
        int shard = -1;
        ulong number = 0;
        bool isRead =
            reader.TryReadRecordHeader(0, out int rest)
            && (reader.TryReadAbsent(ref rest) || reader.TryReadUInt64OrNil(out earlierJob))
            && (reader.TryReadAbsent(ref rest) || reader.TryReadUInt64OrNil(out sequence))
            && (reader.TryReadAbsent(ref rest) || (reader.TryReadInt64(out slot) && slot is > 0 and <= JobId.MaxSlot))
            && (reader.TryReadAbsent(ref rest) || (reader.TryReadInt32(out shard) && shard is >= 0 and <= ushort.MaxValue))
            && (reader.TryReadAbsent(ref rest) || reader.TryReadUInt64(out number))
            && reader.TryEndRecord(rest);
        if (earlierJob is { } index)
        {
            dependency = new Dependency { EarlierJob = (int)Math.Min(index, int.MaxValue) };
            return isRead && sequence is null && slot == 0 && shard < 0 && number == 0;
        }

        dependency = new Dependency
        {
            Sequence = sequence.GetValueOrDefault(),
            Slot = slot,
            Shard = shard,
            Number = number,
        };
        return isRead && sequence is not null && slot != 0;
    }
}
