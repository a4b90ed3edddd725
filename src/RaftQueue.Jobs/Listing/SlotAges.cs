namespace RaftQueue.Jobs;

/// <summary>
/// Bounds the ages of the jobs in each block of slots, so that a search for the oldest or newest jobs can skip most blocks. It is
/// not part of the replicated state: a new job widens its block's bounds, and a search that reads a block makes them exact.
/// </summary>
/// <param name="usedSlots">The highest position in use when the state was opened. The ages up to it are unknown.</param>
internal sealed class SlotAges(long usedSlots)
{
    public const int SlotsPerBlock = 256;

    private readonly List<AgeRange> _blocks =
    [
        .. Enumerable.Repeat(AgeRange.Unknown, usedSlots == 0 ? 0 : BlockOf(usedSlots) + 1),
    ];

    public int Count => _blocks.Count;

    public AgeRange this[int block]
    {
        get => _blocks[block];
        set => _blocks[block] = value;
    }

    public void Add(long slot, in JobRecord job)
    {
        int block = BlockOf(JobLocations.PositionOf(slot));
        while (_blocks.Count <= block)
            _blocks.Add(AgeRange.Empty);
        _blocks[block] = _blocks[block].With(job);
    }

    /// <summary>Positions begin at 1.</summary>
    private static int BlockOf(long position) => (int)((position - 1) / SlotsPerBlock);
}

/// <summary>The inclusive bounds of some jobs' <see cref="ListedJob.SortKey"/>.</summary>
internal readonly record struct AgeRange(Int128 Oldest, Int128 Newest)
{
    public static AgeRange Unknown => new(0, Int128.MaxValue);

    public static AgeRange Empty => new(Int128.MaxValue, 0);

    public AgeRange With(in JobRecord job)
    {
        Int128 key = new ListedJob(job.CreatedAt, job.Sequence, 0).SortKey;
        return new(Int128.Min(Oldest, key), Int128.Max(Newest, key));
    }
}
