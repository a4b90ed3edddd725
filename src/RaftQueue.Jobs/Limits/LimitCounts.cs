using RaftQueue.Jobs.Structures;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// For each named rate or concurrency limit, counts the ready jobs and the leased jobs of one queue that list it in their own
/// <c>limits</c> field.
/// </summary>
internal sealed class LimitCounts(PageStore pages, PageNumber queue, int headerOffset)
{
    public const int HeaderSize = 2 * OrderedTree.HeaderSize;

    // Stores each limit's `Field` values. A value is split across the entry: (limit, field id with the value's upper half, the
    // value's lower half). A value of zero has no entry.
    private readonly OrderedTree _values = new(pages, queue, headerOffset);

    // Ranks the limits by their number of ready jobs. Entries are (0, complement of that number, limit), so the limit with the
    // most jobs sorts first.
    private readonly OrderedTree _ranking = new(pages, queue, headerOffset + OrderedTree.HeaderSize);

    private enum Field
    {
        Ready,
        Leased,
        NameBlob,
    }

    public long Ready(long limit) => Get(limit, Field.Ready);

    public long Leased(long limit) => Get(limit, Field.Leased);

    public void AddLeased(long limit, long jobs) => Add(limit, Field.Leased, jobs);

    /// <summary>
    /// Adjusts the number of ready jobs that need a limit. The limit's name is stored in <paramref name="blobs"/> for as long as
    /// that number is positive.
    /// </summary>
    public void AddReady(long limit, ReadOnlySpan<byte> name, long jobs, BlobStore blobs)
    {
        long after = Add(limit, Field.Ready, jobs);
        long before = after - jobs;
        if (before == 0)
            _values.Insert(EntryOf(limit, Field.NameBlob, (long)blobs.Write(name).Value));
        else
            _ranking.Remove(new TreeEntry(0, TreeEntry.MaxMinor - before, limit));
        if (after > 0)
        {
            _ranking.Insert(new TreeEntry(0, TreeEntry.MaxMinor - after, limit));
            return;
        }

        long blob = Get(limit, Field.NameBlob);
        blobs.Free(new BlobRef((ulong)blob));
        _values.Remove(EntryOf(limit, Field.NameBlob, blob));
    }

    /// <summary>Returns each named limit with the number of ready jobs that need it, highest count first.</summary>
    public IEnumerable<(byte[] Name, long Jobs)> ByReadyJobs(BlobStore blobs)
    {
        for (TreeEntry last = default; _ranking.TryNext(last, out TreeEntry next); last = next)
        {
            var blob = new BlobRef((ulong)Get(next.Value, Field.NameBlob));
            byte[] name = new byte[blobs.Length(blob)];
            blobs.Read(blob, name);
            yield return (name, TreeEntry.MaxMinor - next.Minor);
        }
    }

    private static TreeEntry EntryOf(long limit, Field field, long value) =>
        new(limit, ((long)field << 32) | (value >>> 32), (uint)value);

    private long Get(long limit, Field field) =>
        _values.TryNext(EntryOf(limit, field, 0), out TreeEntry entry) && entry.Major == limit && entry.Minor >> 32 == (long)field
            ? (entry.Minor << 32) | entry.Value
            : 0;

    private long Add(long limit, Field field, long jobs)
    {
        long before = Get(limit, field);
        Invariant.That(before + jobs >= 0, "a limit's job count is never negative");
        if (before + jobs != 0)
            _values.Insert(EntryOf(limit, field, before + jobs));
        if (before != 0)
            _values.Remove(EntryOf(limit, field, before));
        return before + jobs;
    }
}
