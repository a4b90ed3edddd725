using RaftQueue.Primitives;

namespace RaftQueue.TestKit;

/// <summary>
/// The content of one file, both as readers see it and as stored on the medium. The file is sparse: unwritten pages are zero. A
/// sector is clean, dirty (unsynced) or a ghost. A ghost is readable after a failed fsync but is never written out, as on Linux
/// (see "Can applications recover from fsync failures?").
/// </summary>
internal sealed class FakeInode
{
    public const int PageBytes = 4096;
    public const int SectorBytes = 512;

    private readonly Dictionary<long, FakePage> _pages = [];
    private readonly List<FakePage> _dirty = [];

    // Set once any part of the file has been corrupted, so that intact files need not be scanned.
    private bool _wasCorrupted;

    public long Length { get; private set; }

    public long DurableLength { get; private set; }

    /// <summary>Gets whether the file contains injected corruption that has not been overwritten since.</summary>
    public bool IsCorrupted =>
        _wasCorrupted && _pages.Any(pair => pair.Key * PageBytes < Math.Max(Length, DurableLength) && pair.Value.IsCorrupted);

    /// <summary>Gets the number of allocated bytes, which count toward the disk's capacity.</summary>
    public long AllocatedBytes { get; private set; }

    public int Read(long offset, Span<byte> buffer)
    {
        int count = (int)Math.Max(0, Math.Min(buffer.Length, Length - offset));
        for (int done = 0; done < count; )
        {
            long page = (offset + done) / PageBytes;
            int within = (int)((offset + done) % PageBytes);
            int part = Math.Min(PageBytes - within, count - done);
            byte[] source = _pages.TryGetValue(page, out FakePage? held) ? held.Current : PageArrays.Zeros;
            source.AsSpan(within, part).CopyTo(buffer[done..]);
            done += part;
        }

        return count;
    }

    public void Write(long offset, ReadOnlySpan<byte> data)
    {
        for (int done = 0; done < data.Length; )
        {
            long page = (offset + done) / PageBytes;
            int within = (int)((offset + done) % PageBytes);
            int part = Math.Min(PageBytes - within, data.Length - done);
            WritePage(PageToWrite(page), within, data.Slice(done, part));
            done += part;
        }

        Length = Math.Max(Length, offset + data.Length);
        AllocatedBytes = Math.Max(AllocatedBytes, Length);
    }

    public void SetLength(long length)
    {
        for (long page = length / PageBytes; length < Length && page * PageBytes < Length; page++)
        {
            int within = (int)Math.Max(0, length - (page * PageBytes));
            if (_pages.TryGetValue(page, out FakePage? held))
                WritePage(held, within, PageArrays.Zeros.AsSpan(within));
        }

        Length = length;
        AllocatedBytes = Math.Min(AllocatedBytes, length);
    }

    /// <summary>Extends the file to <c>length</c> with zeros, and counts the added bytes as allocated disk space.</summary>
    public void Extend(long length)
    {
        Length = Math.Max(Length, length);
        AllocatedBytes = Math.Max(AllocatedBytes, Length);
    }

    public void Sync()
    {
        foreach (FakePage page in _dirty)
        {
            page.Sync();
        }

        _dirty.Clear();
        DurableLength = Length;
    }

    /// <summary>
    /// Simulates a failed fsync: the kernel marks the dirty pages as clean although their content was not written.
    /// </summary>
    public void FailSync()
    {
        foreach (FakePage page in _dirty)
        {
            page.FailSync();
        }

        _dirty.Clear();
    }

    public void LosePower(SplitMix64 random)
    {
        foreach (long number in _pages.Where(pair => pair.Value.DiffersFromMedium).Select(pair => pair.Key).Order().ToArray())
        {
            _pages[number].LosePower(random);
        }

        _dirty.Clear();

        if (Length != DurableLength && random.NextBelow(2) == 0)
            Length = DurableLength;
        DurableLength = Length;
        AllocatedBytes = Length;
    }

    /// <summary>Flips a bit both in the file's durable content and in the cached content that reads return.</summary>
    public void FlipBit(long offset, int bit)
    {
        _wasCorrupted = true;
        PageToWrite(offset / PageBytes).FlipBit((int)(offset % PageBytes), bit);
    }

    /// <summary>Corrupts a range with the given bytes, both on the medium and for readers.</summary>
    public void Corrupt(long offset, ReadOnlySpan<byte> data)
    {
        _wasCorrupted = true;
        for (int done = 0; done < data.Length; )
        {
            int within = (int)((offset + done) % PageBytes);
            int part = Math.Min(PageBytes - within, data.Length - done);
            PageToWrite((offset + done) / PageBytes).Corrupt(within, data.Slice(done, part));
            done += part;
        }
    }

    /// <summary>
    /// Simulates a lost write: reverts a byte range to the content that the simulated disk held before the range was last synced.
    /// </summary>
    public void MakeStale(long offset, int length)
    {
        _wasCorrupted = true;
        for (int done = 0; done < length; )
        {
            int within = (int)((offset + done) % PageBytes);
            int part = Math.Min(PageBytes - within, length - done);
            PageToWrite((offset + done) / PageBytes).MakeStale(within, part);
            done += part;
        }
    }

    /// <summary>
    /// Returns whether this byte range is durable, meaning that the simulated storage medium holds the same data that a read
    /// returns. Injected corruption is ignored.
    /// </summary>
    public bool IsDurable(long offset, int length)
    {
        if (offset + length > DurableLength)
            return false;
        for (int done = 0; done < length; )
        {
            int within = (int)((offset + done) % PageBytes);
            int part = Math.Min(PageBytes - within, length - done);
            if (_pages.TryGetValue((offset + done) / PageBytes, out FakePage? held) && !held.IsDurable(within, part))
                return false;
            done += part;
        }

        return true;
    }

    /// <summary>Returns the numbers of the pages that are not fully durable, in no particular order.</summary>
    public IEnumerable<long> UnsyncedPages() =>
        _pages.Where(pair => !pair.Value.IsDurable(0, PageBytes)).Select(pair => pair.Key);

    /// <summary>Returns up to <paramref name="length"/> durable bytes from the start of the file.</summary>
    public byte[] ReadMedium(int length)
    {
        byte[] content = new byte[(int)Math.Min(length, DurableLength)];
        for (int done = 0; done < content.Length; done += PageBytes)
        {
            if (!_pages.TryGetValue(done / PageBytes, out FakePage? held))
                continue;
            held.Medium.AsSpan(0, Math.Min(PageBytes, content.Length - done)).CopyTo(content.AsSpan(done));
        }

        return content;
    }

    /// <summary>Returns the length of the file without its trailing zeros.</summary>
    public long UsedLength()
    {
        for (long page = (Length - 1) / PageBytes; page >= 0; page--)
        {
            if (!_pages.TryGetValue(page, out FakePage? held))
                continue;
            int readable = (int)Math.Min(PageBytes, Length - (page * PageBytes));
            int last = held.Current.AsSpan(0, readable).LastIndexOfAnyExcept((byte)0);
            if (last >= 0)
                return (page * PageBytes) + last + 1;
        }

        return 0;
    }

    /// <summary>Returns the file's pages to the pool. The file must not be used afterwards.</summary>
    public void Release()
    {
        foreach (FakePage page in _pages.Values)
            page.Release();
        _pages.Clear();
        _dirty.Clear();
    }

    private void WritePage(FakePage page, int within, ReadOnlySpan<byte> data)
    {
        if (data.IsEmpty)
            return;
        if (!page.IsDirty)
            _dirty.Add(page);
        page.Write(within, data);
    }

    private FakePage PageToWrite(long page)
    {
        if (!_pages.TryGetValue(page, out FakePage? held))
        {
            held = new FakePage();
            _pages.Add(page, held);
        }

        return held;
    }
}
