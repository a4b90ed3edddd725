using RaftQueue.Primitives;

namespace RaftQueue.Pages;

/// <summary>Identifies the state in a checkpoint, which is the state after applying the entry at <see cref="Index"/>.</summary>
public sealed record CheckpointInfo
{
    /// <summary>The maximum length of <see cref="Membership"/> in bytes.</summary>
    public const int MaxMembershipBytes = 3840;

    public ShardId Shard { get; init; }

    /// <summary>The index of the last applied entry.</summary>
    public LogIndex Index { get; init; }

    /// <summary>The term of the last applied entry.</summary>
    public Term Term { get; init; }

    /// <summary>The timestamp of the last applied entry in Unix milliseconds.</summary>
    public long TimestampMs { get; init; }

    /// <summary>
    /// The running hash over all log entries and their results up to <see cref="Index"/>. Nodes compare it to detect diverged
    /// state.
    /// </summary>
    public ulong StateHash { get; init; }

    /// <summary>
    /// The encoded membership in effect at <see cref="Index"/>. It is opaque to this layer and must not be modified. For an empty
    /// value, see <see cref="IsRestored"/>.
    /// </summary>
    public byte[] Membership { get; init; } = [];

    /// <summary>Whether the state was restored from a backup and starts a new cluster whose members are not known yet.</summary>
    public bool IsRestored => Membership.Length == 0;

    public bool Equals(CheckpointInfo? other) =>
        other is not null
        && Shard == other.Shard
        && Index == other.Index
        && Term == other.Term
        && TimestampMs == other.TimestampMs
        && StateHash == other.StateHash
        && Membership.AsSpan().SequenceEqual(other.Membership);

    public override int GetHashCode() => unchecked((int)SplitMix64.Mix((ulong)Index.Value ^ StateHash));
}
