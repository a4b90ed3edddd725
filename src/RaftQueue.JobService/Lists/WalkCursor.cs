using System.Globalization;
using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.JobService;

/// <summary>Where a listing in the order of the jobs' states continues. Its text form is valid on any node.</summary>
public readonly record struct WalkCursor(ShardId Shard, WalkPosition Position)
{
    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Shard.Value}.{Position}");

    public static bool TryParse(string text, out WalkCursor cursor)
    {
        cursor = default;
        if (
            text.Split('.', 2) is not [var first, var rest]
            || !ushort.TryParse(first, NumberStyles.None, CultureInfo.InvariantCulture, out ushort shard)
            || !WalkPosition.TryParse(rest, out WalkPosition position)
        )
            return false;
        cursor = new WalkCursor(new ShardId(shard), position);
        return true;
    }
}
