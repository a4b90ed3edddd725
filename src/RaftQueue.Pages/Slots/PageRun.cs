using RaftQueue.Primitives;

namespace RaftQueue.Pages;

/// <summary>Reads pages in adjacent slots with one call, and verifies each against its table entry.</summary>
internal static class PageRun
{
    private const int MaxPagesPerRead = 64;

    /// <summary>
    /// Returns how many pages, starting at the leaf's used entry <paramref name="index"/>, are consecutive in both page number
    /// and slot, up to <paramref name="max"/>.
    /// </summary>
    public static int Length(TableNode leaf, int index, int max)
    {
        uint slot = leaf[index].Slot;
        int count = 1;
        while (count < max && index + count < TableNode.FanOut && leaf[index + count].Slot == slot + (uint)count)
            count++;
        return count;
    }

    /// <summary>
    /// Fills <paramref name="destination"/> with the pages that a page table leaf lists from position
    /// <paramref name="index"/> onward. Returns the number of intact pages before the first corrupt one.
    /// </summary>
    public static int Read(IDiskFile file, TableNode leaf, int index, Span<byte> destination)
    {
        int count = destination.Length / PageStore.PageSize;
        int read = SlotRead.TryReadAt(file, (long)leaf[index].Slot * PageStore.PageSize, destination);
        if (read == 0 && count > 1)
            return ReadOneByOne(file, leaf, index, destination);
        for (int i = 0; i < count; i++)
        {
            if (read < (i + 1) * PageStore.PageSize)
                return i;
            if (!Matches(leaf[index + i], destination.Slice(i * PageStore.PageSize, PageStore.PageSize)))
                return i;
        }

        return count;
    }

    /// <summary>Reads all pages of a checkpoint and returns the first corruption, or null if all are intact.</summary>
    public static CheckpointCorruption? FindCorruption(IDiskFile file, CheckpointInfo info, TableNode root)
    {
        byte[] buffer = NewBuffer();
        foreach ((TableNode leaf, uint firstPage) in root.Leaves())
        {
            foreach ((_, int? corrupt) in ReadAll(file, leaf, buffer))
            {
                if (corrupt is { } index)
                    return CheckpointCorruption.ForPage(info.Index.Value, firstPage + (uint)index, leaf[index]);
            }
        }

        return null;
    }

    public static byte[] NewBuffer() => new byte[MaxPagesPerRead * PageStore.PageSize];

    /// <summary>
    /// Reads all pages of a leaf, with one call per run of adjacent pages. For each call, yields the number of intact pages and
    /// the index of the corrupt page that follows them, if any.
    /// </summary>
    public static IEnumerable<(int Good, int? Corrupt)> ReadAll(IDiskFile file, TableNode leaf, byte[] buffer)
    {
        using (var prefetcher = new RunPrefetcher(file))
        {
            for (int index = 0; index < TableNode.FanOut; index++)
                prefetcher.Add(leaf[index]);
        }

        for (int index = leaf.NextUsed(0); index < TableNode.FanOut; index = leaf.NextUsed(index))
        {
            int count = Length(leaf, index, MaxPagesPerRead);
            int intact = Read(file, leaf, index, buffer.AsSpan(0, count * PageStore.PageSize));
            index += intact;
            yield return (intact, intact < count ? index++ : null);
        }
    }

    // One unreadable page fails the whole call, so read the pages individually to find it.
    private static int ReadOneByOne(IDiskFile file, TableNode leaf, int index, Span<byte> destination)
    {
        int count = destination.Length / PageStore.PageSize;
        for (int i = 0; i < count; i++)
        {
            if (Read(file, leaf, index + i, destination.Slice(i * PageStore.PageSize, PageStore.PageSize)) != 1)
                return i;
        }

        return count;
    }

    public static bool Matches(TableEntry entry, ReadOnlySpan<byte> page) =>
        Crc32C.Compute(page) == entry.Crc && PageHash.OfPage(page) == entry.Hash;
}
