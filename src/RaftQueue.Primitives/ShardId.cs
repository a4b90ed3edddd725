using System.Globalization;

namespace RaftQueue.Primitives;

/// <summary>
/// Identifies one Raft group. Every node hosts all shards. They are numbered from zero, identically on every node.
/// </summary>
public readonly record struct ShardId(ushort Value)
{
    public override string ToString() => Value.ToString(CultureInfo.InvariantCulture);
}
