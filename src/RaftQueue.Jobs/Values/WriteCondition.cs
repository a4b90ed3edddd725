using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// What a write demands of the stored schedule or limit: nothing, its absence, its existence, or a certain entity tag. It needs
/// <see cref="VersionGates.HasScheduleConditions"/> or <see cref="VersionGates.HasLimitConditions"/>.
/// </summary>
/// <param name="Value">0 for no condition, 1 for absence, 2 for existence, and otherwise the entity tag.</param>
public readonly record struct WriteCondition(long Value)
{
    /// <summary>Every entity tag has this bit, which is its highest.</summary>
    private const long TagBit = 1L << 47;

    public static WriteCondition Absent => new(1);

    public static WriteCondition Exists => new(2);

    /// <summary>The condition of an entity tag that nothing can have.</summary>
    public static WriteCondition Never => new(3);

    public bool IsNone => Value == 0;

    /// <summary>Returns the entity tag of the definition that a shard stored with this number from its job sequence.</summary>
    public static long TagOf(ShardId shard, ulong sequence) => TagOfHash(SplitMix64.Mix(SplitMix64.Mix(sequence) ^ shard.Value));

    /// <summary>Returns a limit's entity tag. It depends only on the settings, so all shards agree on it.</summary>
    public static long TagOf(Limit limit)
    {
        ReadOnlySpan<long> fields =
        [
            limit.Concurrency ?? -1,
            limit.Rate?.Permits ?? 0,
            limit.Rate?.PerMs ?? 0,
            limit.Rate?.Burst ?? 0,
            limit.IsClusterWide ? 1 : 0,
        ];
        ulong hash = 0;
        foreach (long field in fields)
            hash = SplitMix64.Mix(hash ^ (ulong)field);
        return TagOfHash(hash);
    }

    public static bool IsTag(long value) => value is >= TagBit and < 2 * TagBit;

    /// <param name="tag">The resource's entity tag, or null if it does not exist.</param>
    public bool HoldsFor(long? tag) => IsNone || (tag is null ? this == Absent : this == Exists || Value == tag);

    internal void Write(in MessagePackWriter writer, RecordWriter record)
    {
        if (record.BeginOptional(!IsNone))
            writer.WriteInt64(Value);
    }

    internal static bool TryRead(scoped ref MessagePackReader reader, scoped ref int rest, out WriteCondition condition)
    {
        long value = 0;
        bool isRead = reader.TryReadAbsent(ref rest) || reader.TryReadInt64(out value);
        condition = new(value);
        return isRead;
    }

    private static long TagOfHash(ulong hash) => (long)(hash & (TagBit - 1)) | TagBit;
}
