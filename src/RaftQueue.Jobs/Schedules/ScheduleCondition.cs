using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// What a write demands of the stored schedule: nothing, its absence, its existence, or a certain entity tag. It needs
/// <see cref="VersionGates.HasScheduleConditions"/>.
/// </summary>
/// <param name="Value">0 for no condition, 1 for absence, 2 for existence, and otherwise the entity tag.</param>
public readonly record struct ScheduleCondition(long Value)
{
    /// <summary>Every entity tag has this bit, which is its highest.</summary>
    private const long TagBit = 1L << 47;

    public static ScheduleCondition Absent => new(1);

    public static ScheduleCondition Exists => new(2);

    /// <summary>The condition of an entity tag that no schedule can have.</summary>
    public static ScheduleCondition Never => new(3);

    public bool IsNone => Value == 0;

    /// <summary>Returns the entity tag of the definition that a shard stored with this number from its job sequence.</summary>
    public static long TagOf(ShardId shard, ulong sequence) =>
        (long)(SplitMix64.Mix(SplitMix64.Mix(sequence) ^ shard.Value) & (TagBit - 1)) | TagBit;

    public static bool IsTag(long value) => value is >= TagBit and < 2 * TagBit;

    /// <param name="tag">The schedule's entity tag, or null if it does not exist.</param>
    public bool HoldsFor(long? tag) => IsNone || (tag is null ? this == Absent : this == Exists || Value == tag);

    internal void Write(in MessagePackWriter writer, RecordWriter record)
    {
        if (record.BeginOptional(!IsNone))
            writer.WriteInt64(Value);
    }

    internal static bool TryRead(scoped ref MessagePackReader reader, scoped ref int rest, out ScheduleCondition condition)
    {
        long value = 0;
        bool isRead = reader.TryReadAbsent(ref rest) || reader.TryReadInt64(out value);
        condition = new(value);
        return isRead;
    }
}
