using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>How much of a <see cref="Runtime.Bound"/> is in use.</summary>
public sealed record BoundUsage(Bound Bound, long Used, long Limit)
{
    /// <summary>For a bound that applies to each shard separately, the fullest shard. Null for a bound of the node.</summary>
    public ShardId? Shard { get; init; }

    /// <summary>Whether work is being refused, or was refused recently (see <see cref="RecentRejections"/>).</summary>
    public bool IsReached { get; init; } = Used >= Limit;

    /// <summary>Whether more than 80% is in use, which is also the threshold of the alert.</summary>
    public bool IsNearLimit => Used > Limit * 0.8;
}
