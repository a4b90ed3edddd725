using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.JobService;

/// <summary>An encoded <see cref="JobFilter"/>, and the caller's <see cref="QueuePatterns"/> that restrict it.</summary>
internal sealed record SearchCriteria(byte[] Filter, byte[] AllowedQueues)
{
    /// <inheritdoc cref="JobFilter.HoldsLimit"/>
    public byte[] HoldsLimit { get; init; } = [];

    /// <inheritdoc cref="JobFilter.OnlyExternal"/>
    public bool OnlyExternal { get; init; }

    /// <summary>The job to whose tree the search is restricted, if any.</summary>
    public JobId? Tree { get; init; }

    public string CacheKey =>
        $"{Convert.ToBase64String(Filter)} {Convert.ToBase64String(AllowedQueues)} {Convert.ToBase64String(HoldsLimit)}"
        + $" {OnlyExternal} {Tree}";

    public JobFilter Decode()
    {
        Invariant.That(JobFilter.TryRead(Filter, out JobFilter filter), "a locally encoded filter can be read");
        // Naming the state lets the search use the lists of leased jobs instead of scanning all jobs.
        if (HoldsLimit.Length > 0 && filter.States == 0)
            filter.States = 1 << (int)JobState.Leased;
        return filter with
        {
            AllowedQueues = QueuePatterns.IsAll(AllowedQueues) ? default : AllowedQueues,
            HoldsLimit = HoldsLimit,
            OnlyExternal = OnlyExternal,
        };
    }
}
