using RaftQueue.Pages;

namespace RaftQueue.Jobs;

/// <summary>Compares a shard's state with <see cref="ReplicatedSettings.StateHighWaterPages"/>.</summary>
/// <remarks>
/// One surviving job keeps its page allocated, and only new jobs can fill that page again. The limit therefore applies only while
/// the jobs take a third of it. It always applies beyond twice its size, because new work also stores data other than jobs.
/// </remarks>
/// <param name="Pages">The number of allocated pages.</param>
/// <param name="JobBytes">The size of the stored jobs, counted as for a quota.</param>
/// <param name="MaxPages">The limit, or 0 if there is none.</param>
public readonly record struct StateSize(long Pages, long JobBytes, long MaxPages)
{
    /// <summary>The size that counts toward the limit. It exceeds the limit exactly if the state is full.</summary>
    public long UsedBytes => Math.Min(Pages * PageStore.PageSize, CountableBytes);

    /// <summary>Whether quotas also apply to follow-up jobs.</summary>
    public bool IsNearlyFull => Exceeds(percent: 90);

    /// <summary>Whether new work is rejected.</summary>
    public bool IsFull => Exceeds(percent: 100);

    /// <summary>Whether accepted work may no longer grow.</summary>
    public bool IsOverfull => Exceeds(percent: 125);

    private long CountableBytes => Math.Max(3 * JobBytes, Pages * PageStore.PageSize / 2);

    private bool Exceeds(int percent) =>
        MaxPages > 0 && Pages * 100 > (Int128)MaxPages * percent && CountableBytes > (Int128)MaxPages * PageStore.PageSize;
}
