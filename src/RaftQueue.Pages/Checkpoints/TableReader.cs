using RaftQueue.Primitives;

namespace RaftQueue.Pages;

/// <summary>
/// Reads and verifies the page table of one checkpoint. Each corruption is passed to a callback, which throws or collects it, and
/// the affected part is then treated as absent. The work is bounded for any input, because the tree has three levels and no slot
/// is accepted twice.
/// </summary>
internal sealed class TableReader(IDiskFile file, Superblock superblock, Action<CheckpointCorruption> onCorruption)
{
    private readonly uint _slots = (uint)Math.Min(superblock.Slots, file.Length / PageStore.PageSize);
    private uint _pages;

    /// <summary>
    /// The 4 KiB slots of the checkpoint file that are occupied by the pages and page table nodes found so far.
    /// </summary>
    private SlotMap Map { get; } = new();

    /// <summary>
    /// Reads a checkpoint's page table. The returned root is null if it is corrupt. <paramref name="twin"/> is the verified table
    /// of the file's other checkpoint, and <paramref name="twinEntry"/> is its root entry. Nodes that are identical in both
    /// tables are shared instead of read again. If <paramref name="twin"/> is given, <c>onCorruption</c> must throw.
    /// </summary>
    public static (TableNode? Root, SlotMap Map) Read(
        IDiskFile file,
        Superblock superblock,
        Action<CheckpointCorruption> onCorruption,
        TableEntry twinEntry = default,
        TableNode? twin = null
    )
    {
        var reader = new TableReader(file, superblock, onCorruption);
        TableNode? sameRoot = twinEntry == superblock.Root ? twin : null;
        TableNode? root = reader.ReadNode(superblock.Root, TableNode.RootLevel, 0, sameRoot, twin);
        if (root is not null)
        {
            if (reader._pages != superblock.Pages)
            {
                reader.Report(null, $"the table has {reader._pages} pages, but the superblock says {superblock.Pages}");
            }

            if (!reader.StartsWithPageOne(root))
                reader.Report(null, "the table has page 0 or lacks page 1");
        }

        return (root, reader.Map);
    }

    private bool StartsWithPageOne(TableNode root) =>
        root.Child(0)?.Child(0) is { } first ? first[0].IsEmpty && !first[1].IsEmpty : _pages == 0;

    // `twin` is the node at this position in the other checkpoint's table. `same` is that node if it is identical to the one to
    // read, and null otherwise.
    private TableNode? ReadNode(TableEntry entry, int level, uint firstPage, TableNode? same, TableNode? twin)
    {
        if (!TakeSlot(entry, level, firstPage))
            return null;
        TableNode? node = same ?? ReadAndVerify(entry, level, firstPage);
        if (node is null)
            return null;
        if (node.IsEmpty)
            Report(null, $"{Name(level, firstPage)} in slot {entry.Slot} is empty");
        if (level > 0)
            PrefetchChildren(node, twin);
        uint pagesPerChild = 1u << (8 * level);
        for (int i = 0; i < TableNode.FanOut; i++)
        {
            if (node[i].IsEmpty && node[i] != default)
                Report(null, $"{Name(level, firstPage)} has a checksum in an empty entry");
            if (!node[i].IsEmpty && !ReadChild(node, i, firstPage + ((uint)i * pagesPerChild), twin))
                node.Set(i, default);
        }

        return node;
    }

    /// <summary>
    /// Prefetches a node's children. After a reboot none of them is in the page cache, and the disk can read many in parallel.
    /// </summary>
    private void PrefetchChildren(TableNode node, TableNode? twin)
    {
        for (int i = node.NextUsed(0); i < TableNode.FanOut; i = node.NextUsed(i + 1))
        {
            if (twin?.Child(i) is null || twin[i] != node[i])
                file.Advise(DiskAdvice.ReadSoon, (long)node[i].Slot * PageStore.PageSize, PageStore.PageSize);
        }
    }

    private TableNode? ReadAndVerify(TableEntry entry, int level, uint firstPage)
    {
        byte[] bytes = new byte[PageStore.PageSize];
        int read = SlotRead.TryReadAt(file, (long)entry.Slot * PageStore.PageSize, bytes);
        var node = TableNode.FromBytes(level, bytes);
        if (read == bytes.Length && node.Crc() == entry.Crc && node.Hash() == entry.Hash)
            return node;
        Report(null, $"{Name(level, firstPage)} in slot {entry.Slot} has the wrong checksum");
        return null;
    }

    private bool ReadChild(TableNode node, int index, uint firstPage, TableNode? twin)
    {
        TableEntry entry = node[index];
        if (node.Level == 0)
        {
            if (!TakeSlot(entry, -1, firstPage))
                return false;
            _pages++;
            return true;
        }

        TableNode? twinChild = twin?.Child(index);
        TableNode? same = twinChild is not null && twin![index] == entry ? twinChild : null;
        TableNode? child = ReadNode(entry, node.Level - 1, firstPage, same, twinChild);
        if (child is null)
            return false;
        // Link the child to its parent, unless the parent is reused from the other checkpoint's page table and so already has its
        // children. A parent that was just read from disk needs the link even if the child is reused.
        if (node.Child(index) is null)
            node.Attach(index, child);
        return true;
    }

    private bool TakeSlot(TableEntry entry, int level, uint firstPage)
    {
        PageNumber? page = level < 0 ? new PageNumber(firstPage) : null;
        string what = level < 0 ? "its" : Name(level, firstPage) + "'s";
        if (entry.Slot < Superblock.SlotCount || entry.Slot >= _slots)
        {
            Report(page, $"{what} slot {entry.Slot} is outside the file");
            return false;
        }

        if (Map.Add(entry.Slot))
            return true;
        Report(page, $"{what} slot {entry.Slot} is used twice");
        return false;
    }

    private static string Name(int level, uint firstPage) =>
        level == TableNode.RootLevel
            ? "the table root"
            : $"the table {(level == 0 ? "leaf" : "node")} of pages {firstPage} to {firstPage + (1u << (8 * (level + 1))) - 1}";

    private void Report(PageNumber? page, string what) =>
        onCorruption(new CheckpointCorruption(superblock.Info.Index.Value, page, what));
}
