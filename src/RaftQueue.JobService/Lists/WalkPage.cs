using RaftQueue.Primitives;

namespace RaftQueue.JobService;

/// <summary>A page of a listing in the order of the jobs' states.</summary>
/// <param name="Parts">As in <see cref="JobPage"/>.</param>
/// <param name="Next">Where the next page starts, or null on the last page.</param>
/// <param name="IsLost">Whether there is no page, because the node can no longer find the position of the cursor.</param>
public sealed record WalkPage(
    IReadOnlyList<(ShardId Shard, ReadOnlyMemory<byte> Jobs)> Parts,
    WalkCursor? Next,
    bool IsLost = false
);
