using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Structures;

/// <summary>
/// A multimap from 64-bit hashes to 48-bit values. It uses linear hashing with partial expansions (Larson 1980) over buckets that
/// usually occupy one page. An insertion or removal rewrites at most one group of 2 to 4 buckets (see <see cref="HashShape"/>),
/// so resizing never stalls the caller. An entry takes 11 to 16 bytes, 14 on average.
/// </summary>
/// <remarks>
/// Entries store only 32 bits of the remixed hash, so a lookup may return values of other hashes (about one lookup in 150 at 20
/// million entries), and the caller must compare the actual keys. Values with equal hashes share a bucket, whose length
/// determines the cost of lookups and expansions, so user-controlled input must be hashed with a key (see
/// <see cref="StableHash.Hash64(ReadOnlySpan{byte}, ulong, ulong)"/>). Only one instance may use a header at a time. Not
/// thread-safe.
/// </remarks>
/// <param name="headerPage">The page that holds the header.</param>
/// <param name="headerOffset">The header's offset in that page.</param>
public sealed class HashIndex(PageStore pages, PageNumber headerPage, int headerOffset)
{
    /// <summary>The size of the header in bytes. An all-zero header is an empty index.</summary>
    public const int HeaderSize = 20;

    /// <summary>The largest value that the index can store.</summary>
    public const long MaxValue = (1L << 48) - 1;

    private const int CountField = 0;
    private const int BucketsField = 8; // a paged array of each bucket's newest page; 0 for an empty bucket

    private readonly PageStore _pages = pages;
    private readonly PageHeader _header = new(pages, headerPage, headerOffset, HeaderSize);
    private readonly PagedArray _buckets = new(pages, headerPage, headerOffset + BucketsField);

    public long Count => _header.GetInt64(CountField);

    /// <summary>Adds an entry. Duplicates are allowed.</summary>
    public void Add(ulong hash, long value)
    {
        Invariant.That((ulong)value <= MaxValue, "an index value fits in 48 bits");
        uint stored = StoredHash(hash);
        HashShape shape = new(_buckets.Length);
        if (shape.Buckets == 0)
            shape = new HashShape(_buckets.Push(0) + 1);
        AddTo(shape.BucketOf(stored), stored, value);
        if (_header.AddToInt64(CountField, 1) > shape.ExpandAbove)
            Expand(shape);
    }

    /// <summary>Removes one matching entry. Returns false if there is none.</summary>
    public bool Remove(ulong hash, long value)
    {
        Invariant.That((ulong)value <= MaxValue, "an index value fits in 48 bits");
        HashShape shape = new(_buckets.Length);
        if (shape.Buckets == 0)
            return false;
        uint stored = StoredHash(hash);
        uint bucket = shape.BucketOf(stored);
        uint head = _buckets.Get(bucket);
        uint page = head;
        int index = -1;
        while (page != 0)
        {
            using PageHandle handle = _pages.Pin(new PageNumber(page), PageIntent.Read);
            BucketPage at = new(handle.Bytes);
            index = at.IndexOf(stored, value);
            if (index >= 0)
                break;
            page = at.Next;
        }

        if (page == 0)
            return false;
        RemoveAt(bucket, head, page, index);
        long count = _header.AddToInt64(CountField, -1);
        if (count == 0)
            _buckets.Clear();
        else if (count < shape.ContractBelow)
            Contract(shape);
        return true;
    }

    /// <summary>
    /// Enumerates the candidate values for a hash. Hashes can collide, so the caller must compare each candidate's key. The order
    /// depends only on the history of operations on the index, which must not change during the enumeration.
    /// </summary>
    public Enumerator Find(ulong hash)
    {
        uint stored = StoredHash(hash);
        HashShape shape = new(_buckets.Length);
        return new Enumerator(_pages, shape.Buckets == 0 ? 0 : _buckets.Get(shape.BucketOf(stored)), stored);
    }

    /// <summary>Iterates over the pages of one bucket. No page stays pinned between steps.</summary>
    public struct Enumerator
    {
        private readonly PageStore _pages;
        private readonly uint _stored;
        private uint _page;
        private int _from;

        internal Enumerator(PageStore pages, uint page, uint stored)
        {
            _pages = pages;
            _page = page;
            _stored = stored;
        }

        /// <summary>A candidate value, whose key the caller must compare.</summary>
        public long Current { get; private set; }

        public readonly Enumerator GetEnumerator() => this;

        public bool MoveNext()
        {
            while (_page != 0)
            {
                using PageHandle handle = _pages.Pin(new PageNumber(_page), PageIntent.Read);
                BucketPage page = new(handle.Bytes);
                int index = page.IndexOf(_stored, _from);
                if (index >= 0)
                {
                    Current = page.Value(index);
                    _from = index + 1;
                    return true;
                }

                _page = page.Next;
                _from = 0;
            }

            return false;
        }
    }

    // The hash is remixed so that counters and multiples of a power of two are distributed evenly too.
    private static uint StoredHash(ulong hash) => (uint)(SplitMix64.Mix(hash) >> 32);

    /// <summary>
    /// Adds an entry to the bucket's newest page, which is the only one that may have space, or to a new page if that one is
    /// full.
    /// </summary>
    private void AddTo(uint bucket, uint stored, long value)
    {
        uint head = _buckets.Get(bucket);
        if (head != 0)
        {
            using PageHandle handle = _pages.Pin(new PageNumber(head), PageIntent.Write);
            BucketPage page = new(handle.Write);
            if (page.Count < BucketPage.Capacity)
            {
                page.Add(stored, value);
                return;
            }
        }

        PageNumber fresh = _pages.Allocate();
        using (PageHandle handle = _pages.Pin(fresh, PageIntent.Write))
        {
            BucketPage page = new(handle.Write);
            page.SetNext(head);
            page.Add(stored, value);
        }

        _buckets.Set(bucket, fresh.Value);
    }

    /// <summary>Removes an entry by overwriting it with the last entry of the bucket's newest page.</summary>
    private void RemoveAt(uint bucket, uint head, uint page, int index)
    {
        uint next;
        using (PageHandle handle = _pages.Pin(new PageNumber(head), PageIntent.Write))
        {
            BucketPage newest = new(handle.Write);
            int last = newest.Count - 1;
            if (page == head)
            {
                newest.Set(index, newest.Hash(last), newest.Value(last));
            }
            else
            {
                using PageHandle other = _pages.Pin(new PageNumber(page), PageIntent.Write);
                new BucketPage(other.Write).Set(index, newest.Hash(last), newest.Value(last));
            }

            newest.RemoveLast();
            if (last > 0)
                return;
            next = newest.Next;
        }

        _pages.Free(new PageNumber(head));
        _buckets.Set(bucket, next);
    }

    /// <summary>
    /// Grows the hash index by one bucket. The bucket joins the next group of buckets in round-robin order, and only that group's
    /// entries are redistributed.
    /// </summary>
    private void Expand(HashShape shape)
    {
        Span<uint> chains = stackalloc uint[HashShape.MaxGroup];
        DetachGroup(shape, shape.GroupSize, chains);
        _buckets.Push(0);
        Redistribute(chains[..shape.GroupSize], new HashShape(shape.Buckets + 1));
    }

    /// <summary>
    /// Shrinks the hash index by its last bucket. Only the entries of the group of buckets to which it belonged are
    /// redistributed.
    /// </summary>
    private void Contract(HashShape shape)
    {
        Span<uint> chains = stackalloc uint[HashShape.MaxGroup];
        HashShape smaller = new(shape.Buckets - 1);
        int size = smaller.GroupSize + 1;
        DetachGroup(smaller, size, chains);
        _buckets.Pop();
        Redistribute(chains[..size], smaller);
    }

    private void DetachGroup(HashShape shape, int size, Span<uint> chains)
    {
        for (int column = 0; column < size; column++)
        {
            uint bucket = shape.BucketIn(shape.Expanded, column);
            chains[column] = _buckets.Get(bucket);
            _buckets.Set(bucket, 0);
        }
    }

    /// <summary>Reinserts every entry of the given buckets, each a chain of linked pages, and frees those pages.</summary>
    private void Redistribute(ReadOnlySpan<uint> chains, HashShape shape)
    {
        Span<byte> copy = stackalloc byte[PageStore.PageSize];
        foreach (uint chain in chains)
        {
            uint page = chain;
            while (page != 0)
            {
                using (PageHandle handle = _pages.Pin(new PageNumber(page), PageIntent.Read))
                    handle.Read.CopyTo(copy);
                _pages.Free(new PageNumber(page));
                BucketPage old = new(copy);
                int count = old.Count;
                for (int i = 0; i < count; i++)
                {
                    uint stored = old.Hash(i);
                    AddTo(shape.BucketOf(stored), stored, old.Value(i));
                }

                page = old.Next;
            }
        }
    }
}
