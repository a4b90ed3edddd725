using RaftQueue.Primitives;

namespace RaftQueue.Pages;

/// <summary>
/// Serves the pages of one checkpoint to another node, which requests them by <see cref="PageName"/> (position and hash). The
/// checkpoint's slots are not reused until the reader is disposed or revoked. Only one thread may use an instance at a time.
/// </summary>
public sealed class CheckpointReader : IDisposable
{
    /// <summary>The maximum number of corrupt pages that the reader tracks.</summary>
    public const int MaxCorruptPages = 256;

    private const int ReadAheadPages = 128;

    private readonly CheckpointFile _file;
    private readonly TableNode _table;
    private readonly Lock _reading = new();
    private readonly List<PageName> _corruptPages = [];
    private long _lastRequestedPage = -1;
    private long _nextPageToPrefetch;
    private volatile bool _revoked;
    private bool _disposed;

    internal CheckpointReader(CheckpointFile file, CheckpointState state, TableNode table)
    {
        _file = file;
        _table = table;
        State = state;
    }

    public CheckpointInfo Info => State.Superblock.Info;

    /// <summary>The hash of the whole state. Readers with the same root hash serve the same pages.</summary>
    public ulong RootHash => State.Superblock.Root.Hash;

    public long Pages => State.Superblock.Pages;

    /// <summary>The first corrupt page that was found, or null.</summary>
    public CheckpointCorruption? Corruption { get; private set; }

    /// <summary>
    /// Returns and clears the list of requested pages that were corrupt, which holds at most <see cref="MaxCorruptPages"/>.
    /// </summary>
    public PageName[] TakeCorruptPages()
    {
        PageName[] corrupt = [.. _corruptPages];
        _corruptPages.Clear();
        return corrupt;
    }

    /// <summary>
    /// Fills <paramref name="names"/> with the number and hash of each page from <paramref name="next"/> onward, and advances
    /// <paramref name="next"/> past those pages. Returns how many were listed, which is less than the span's length only when no
    /// pages remain.
    /// </summary>
    public int ListNext(ref uint next, Span<PageName> names)
    {
        int count = 0;
        while (count < names.Length && next < PageStore.MaxPages)
        {
            int index = (int)(next % TableNode.FanOut);
            if (NodeAt(1, next / TableNode.FanOut) is not { } leaf)
            {
                next = FirstPageAfterGap(next);
                continue;
            }

            int used = leaf.NextUsed(index);
            next += (uint)(used - index);
            if (used < TableNode.FanOut)
                names[count++] = new PageName(0, next++, leaf[used].Hash);
        }

        return count;
    }

    /// <summary>Returns whether the checkpoint contains a page with this number and hash.</summary>
    public bool Has(in PageName name) => name.Level == 0 && HashAt(name) == name.Hash;

    /// <summary>
    /// Repairs a page by overwriting it in place. Returns false if the content does not match this checkpoint's entry or the
    /// reader has been revoked. The repair is durable once <see cref="SyncRepairs"/> has returned.
    /// </summary>
    public bool TryRepair(in PageName name, ReadOnlySpan<byte> content)
    {
        Invariant.That(!_disposed && name.Level == 0, "only pages are repaired, and only through a reader that is not disposed");
        lock (_reading)
        {
            TableEntry entry = EntryOf(name.Number);
            bool matches = !entry.IsEmpty && content.Length == PageStore.PageSize && PageRun.Matches(entry, content);
            if (_revoked || !matches)
                return false;
            // Overwriting in place is safe, because a concurrent read at worst still sees a corrupt page.
            _file.Disk.WriteAt((long)entry.Slot * PageStore.PageSize, content);
            return true;
        }
    }

    /// <summary>
    /// Makes the writes of <see cref="TryRepair"/> durable. This syncs the whole file, so it is safe even if the checkpoint's
    /// space has been reused in the meantime. A failure throws, and the process must stop.
    /// </summary>
    public void SyncRepairs() => _file.Slots.SyncFile();

    /// <summary>Whether the checkpoint's space was reclaimed, so that nothing can be read any more.</summary>
    public bool IsRevoked => _revoked;

    internal CheckpointState State { get; }

    /// <summary>
    /// Writes the named pages and nodes consecutively to <paramref name="contents"/>, and sets <paramref name="found"/> for each
    /// name. A name is not found if this checkpoint has different content there or the page is corrupt. Adjacent pages are read
    /// in one call, and each is verified. Returns the number of bytes written, which is 0 once the reader
    /// <see cref="IsRevoked"/>.
    /// </summary>
    public int Read(ReadOnlySpan<PageName> names, Span<bool> found, Span<byte> contents)
    {
        Invariant.That(!_disposed, "a disposed reader is not used");
        lock (_reading)
        {
            if (!_revoked)
                return ReadAll(names, found, contents);
        }

        found[..names.Length].Clear();
        return 0;
    }

    private int ReadAll(ReadOnlySpan<PageName> names, Span<bool> found, Span<byte> contents)
    {
        Prefetch(names);
        int written = 0;
        for (int i = 0; i < names.Length; )
        {
            if (names[i].Level > 0)
            {
                found[i] = TryReadNode(names[i], contents[written..]);
                if (found[i])
                    written += PageName.NodeBytes;
                i++;
                continue;
            }

            int count = ReadRun(names[i..], found[i..], contents[written..], out int bytes);
            written += bytes;
            i += count;
        }

        return written;
    }

    /// <summary>
    /// Starts reading the named pages together. A request that continues the previous one and skips few pages belongs to a backup
    /// or a whole transfer, so the disk also works on the following pages while this response is sent.
    /// </summary>
    private void Prefetch(ReadOnlySpan<PageName> names)
    {
        if (names is not [{ Level: 0, Number: var first }, .., { Level: 0, Number: var last }])
            return;
        using var prefetcher = new RunPrefetcher(_file.Disk);
        if (first == _lastRequestedPage + 1 && last > first && last - first < 2 * names.Length)
        {
            for (; _nextPageToPrefetch <= (long)last + ReadAheadPages; _nextPageToPrefetch++)
                prefetcher.Add(EntryOf((uint)_nextPageToPrefetch));
        }
        else
        {
            foreach (PageName name in names)
                prefetcher.Add(name.Level == 0 ? EntryOf(name.Number) : default);
            _nextPageToPrefetch = last + 1L;
        }

        _lastRequestedPage = last;
    }

    private TableEntry EntryOf(uint page) => NodeAt(1, page / TableNode.FanOut)?[(int)(page % TableNode.FanOut)] ?? default;

    /// <summary>Revokes the reader because its slots are about to be reused. Waits for a read in progress.</summary>
    internal void Revoke()
    {
        lock (_reading)
            _revoked = true;
    }

    public void Dispose()
    {
        if (_disposed)
            return;
        _disposed = true;
        _file.ReaderClosed(this);
    }

    private bool TryReadNode(in PageName name, Span<byte> content)
    {
        TableNode? node = NodeAt(name.Level, name.Number);
        // A checkpoint salvaged from a corrupt file has table nodes with missing entries, which must not be served.
        if (node is null || HashAt(name) != name.Hash || node.Hash() != name.Hash)
            return false;
        RemoteNode.Write(node, content);
        return true;
    }

    /// <summary>
    /// Reads the first of the requested pages, together with those after it that are adjacent in the file, in one disk read.
    /// Returns the number of names handled, which is at least one.
    /// </summary>
    private int ReadRun(ReadOnlySpan<PageName> names, Span<bool> found, Span<byte> contents, out int bytes)
    {
        bytes = 0;
        found[0] = false;
        uint first = names[0].Number;
        TableNode? leaf = NodeAt(1, first / TableNode.FanOut);
        int index = (int)(first % TableNode.FanOut);
        if (leaf is null || !IsHeld(leaf[index], names[0]))
            return 1;
        int count = 1;
        while (
            count < names.Length
            && index + count < TableNode.FanOut
            && names[count].Level == 0
            && names[count].Number == first + (uint)count
            && leaf[index + count].Slot == leaf[index].Slot + (uint)count
            && IsHeld(leaf[index + count], names[count])
        )
        {
            count++;
        }

        int intact = PageRun.Read(_file.Disk, leaf, index, contents[..(count * PageStore.PageSize)]);
        bytes = intact * PageStore.PageSize;
        found[..intact].Fill(true);
        if (intact == count)
            return count;
        found[intact] = false;
        if (_corruptPages.Count < MaxCorruptPages)
            _corruptPages.Add(names[intact]);
        Corruption ??= CheckpointCorruption.ForPage(Info.Index.Value, first + (uint)intact, leaf[index + intact]);
        return intact + 1;
    }

    private static bool IsHeld(in TableEntry entry, in PageName name) => !entry.IsEmpty && entry.Hash == name.Hash;

    /// <summary>
    /// Returns the first page number after the missing part of the page table that would contain <c>page</c>. The table is a
    /// tree, and the missing part is one leaf or, if the leaf's parent is missing too, that parent's whole subtree.
    /// </summary>
    private uint FirstPageAfterGap(uint page)
    {
        bool isWide = NodeAt(2, page / TableNode.FanOut / TableNode.FanOut) is null;
        uint span = (uint)(isWide ? TableNode.FanOut * TableNode.FanOut : TableNode.FanOut);
        return ((page / span) + 1) * span;
    }

    private ulong HashAt(in PageName name) =>
        name.Level == PageName.RootLevel
            ? RootHash
            : NodeAt(name.Level + 1, name.Number / TableNode.FanOut)?[(int)(name.Number % TableNode.FanOut)].Hash ?? 0;

    private TableNode? NodeAt(int level, uint number) =>
        level switch
        {
            PageName.RootLevel => number == 0 ? _table : null,
            _ => NodeAt(level + 1, number / TableNode.FanOut)?.Child((int)(number % TableNode.FanOut)),
        };
}
