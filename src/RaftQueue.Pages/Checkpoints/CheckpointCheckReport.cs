namespace RaftQueue.Pages;

/// <summary>The findings of <see cref="CheckpointCheck"/>.</summary>
public sealed class CheckpointCheckReport
{
    /// <summary>
    /// Whether the node had stopped while fetching a peer's checkpoint. The pages fetched so far are still in unused parts of the
    /// file, and the next start reuses them.
    /// </summary>
    public bool WasFetching { get; internal set; }

    /// <summary>The maximum number of listed problems. Further ones are only counted.</summary>
    public const int MaxListed = 1000;

    private readonly List<CheckpointCorruption> _corruptions = [];

    /// <summary>The checkpoints with a readable superblock, newest first.</summary>
    public IList<CheckpointInfo> Checkpoints { get; } = [];

    /// <summary>The problems found, up to <see cref="MaxListed"/>.</summary>
    public IReadOnlyList<CheckpointCorruption> Corruptions => _corruptions;

    /// <summary>The total number of problems found, including those beyond <see cref="MaxListed"/>.</summary>
    public long CorruptionCount { get; private set; }

    /// <summary>The number of pages read. A page that both checkpoints share counts twice.</summary>
    public long PagesRead { get; internal set; }

    public long FileBytes { get; internal set; }

    /// <summary>The number of slots that a checkpoint uses, excluding superblocks.</summary>
    public long UsedSlots { get; internal set; }

    /// <summary>The number of unused page slots in the checkpoint file.</summary>
    public long FreeSlots { get; internal set; }

    public bool IsClean => CorruptionCount == 0;

    internal void Add(CheckpointCorruption corruption)
    {
        CorruptionCount++;
        if (_corruptions.Count < MaxListed)
            _corruptions.Add(corruption);
    }
}
