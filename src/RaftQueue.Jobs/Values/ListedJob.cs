using System.Runtime.InteropServices;

namespace RaftQueue.Jobs;

/// <summary>
/// A job found by <see cref="JobStore.FindJobs"/>. Within a shard, jobs are ordered by creation time and then by sequence.
/// </summary>
[StructLayout(LayoutKind.Sequential)]
public readonly record struct ListedJob(long CreatedAtMs, ulong Sequence, long Slot)
{
    /// <summary>A number that is lower for an older job.</summary>
    internal Int128 SortKey => new((ulong)CreatedAtMs, Sequence);

    public bool IsOlderThan(in ListedJob other) =>
        CreatedAtMs < other.CreatedAtMs || (CreatedAtMs == other.CreatedAtMs && Sequence < other.Sequence);
}
