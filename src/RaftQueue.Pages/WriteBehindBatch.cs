using RaftQueue.Primitives;

namespace RaftQueue.Pages;

/// <summary>
/// A batch of page copies that are written to the file before their frames are needed. The apply loop fills the batch, the
/// write-behind loop writes it, and the apply loop collects it. Only the loop that currently owns the batch modifies it.
/// </summary>
internal sealed class WriteBehindBatch(int tag, int pages)
{
    /// <summary>
    /// The tag, from 1 to 7, by which page entries refer to this batch (see <see cref="PageEntries.BatchTagMask"/>).
    /// </summary>
    public int Tag { get; } = tag;

    /// <summary>
    /// The snapshot for the checkpoint that was in progress when this batch was filled, or null if there was none. Any old page
    /// versions in the batch were kept for that checkpoint.
    /// </summary>
    public FrozenPages? Frozen { get; set; }

    public int Count { get; set; }

    /// <summary>The frame from which each page in the batch was copied.</summary>
    public uint[] Frames { get; } = new uint[pages];

    /// <summary>
    /// For each page in the batch, the page number and eviction flags that its memory buffer had when the page was copied into
    /// the batch.
    /// </summary>
    public uint[] Owners { get; } = new uint[pages];

    /// <summary>The page copies. They are allocated on first use, because a state that fits in memory needs none.</summary>
    public byte[] Bytes => field ??= new byte[pages * PageStore.PageSize];

    /// <summary>The file location of each page. Only the first <see cref="AssignedCount"/> are valid.</summary>
    public TableEntry[] Locations { get; } = new TableEntry[pages];

    /// <summary>
    /// The number of the batch's pages that were assigned a location in the file. It is less than the batch's page count if space
    /// ran out.
    /// </summary>
    public int AssignedCount { get; set; }

    /// <summary>
    /// Whether every page that was assigned a slot in the checkpoint file has been written. If false, the disk was full and the
    /// content of those slots is undefined.
    /// </summary>
    public bool IsFlushed { get; set; }

    /// <summary>
    /// Whether the writer has finished with the batch. The writer sets this last, and the apply loop reads it first.
    /// </summary>
    public volatile bool IsWritten;

    public Span<byte> Copy(int index) => Bytes.AsSpan(index * PageStore.PageSize, PageStore.PageSize);

    /// <summary>Assigns adjacent slots of the file to the next pages, and computes their checksums.</summary>
    public void AssignSlots(uint first, int count)
    {
        for (uint i = 0; i < count; i++)
        {
            ReadOnlySpan<byte> page = Copy(AssignedCount);
            Locations[AssignedCount++] = new TableEntry(first + i, Crc32C.Compute(page), PageHash.OfPage(page));
        }
    }
}
