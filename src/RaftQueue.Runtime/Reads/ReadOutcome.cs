using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// The outcome of a read. <see cref="Decided"/> is false if no leader confirmed the read in time or if this node
/// <see cref="IsBehind"/>. <see cref="Index"/> is the applied index at which the read ran.
/// </summary>
public readonly record struct ReadOutcome(bool Decided, bool Found, ShardId Shard, LogIndex Index, ReadOnlyMemory<byte> Result)
{
    /// <summary>Whether a leader confirmed the read, but this node did not apply the confirmed index in time.</summary>
    public bool IsBehind { get; private init; }

    /// <summary>
    /// Whether the read failed because this node has no usable state: it has applied nothing yet, or has not recovered the state
    /// that it lost.
    /// </summary>
    public bool LacksState { get; private init; }

    public static ReadOutcome Undecided(ShardId shard) => new(false, false, shard, default, default);

    public static ReadOutcome Behind(ShardId shard) => Undecided(shard) with { IsBehind = true };

    public static ReadOutcome WithoutState(ShardId shard) => Behind(shard) with { LacksState = true };
}
