using RaftQueue.Jobs.Structures;
using RaftQueue.MessagePack;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// The settings of the named limits, stored in pages and indexed by name in memory. A name that ends in <c>*</c> applies to all
/// names with that prefix.
/// </summary>
internal sealed class LimitSettings(PageStore pages, int header, BlobStore blobs)
{
    private const byte Wildcard = (byte)'*';
    private const int RequiredFields = 2;

    // each record references a blob: [ name, limit ]
    private readonly RecordSlab _slab = new(pages, PageNumber.Root, header, sizeof(ulong));
    private readonly SortedList<byte[], Setting> _byName = new(
        Comparer<byte[]>.Create((one, other) => one.AsSpan().SequenceCompareTo(other))
    );
    private readonly List<int> _prefixLengths = []; // The distinct prefix lengths of the wildcard names, longest first.

    public int Count => _byName.Count;

    public void Open()
    {
        for (long slot = _slab.NextAllocated(0); slot != 0; slot = _slab.NextAllocated(slot))
        {
            byte[] encoded = new byte[blobs.Length(_slab.Read<BlobRef>(slot))];
            blobs.Read(_slab.Read<BlobRef>(slot), encoded);
            var reader = new MessagePackReader(encoded);
            bool isRead =
                reader.TryReadRecordHeader(RequiredFields, out _)
                & reader.TryReadString(out ReadOnlySpan<byte> name)
                & Limit.TryRead(ref reader, out Limit limit);
            Invariant.That(isRead, "a stored limit can be decoded");
            _byName.Add(name.ToArray(), new Setting(slot, limit));
        }

        RebuildPrefixLengths();
    }

    /// <summary>Returns the setting for exactly this name, or null.</summary>
    public Limit? Get(ReadOnlySpan<byte> name) =>
        _byName.TryGetValue(name.ToArray(), out Setting? setting) ? setting.Limit : null;

    /// <summary>
    /// Returns the setting that applies to a name: its own, otherwise that of the longest matching prefix. Returns null if the
    /// name is unlimited.
    /// </summary>
    public Limit? For(ReadOnlySpan<byte> name) => _byName.Count == 0 ? null : Get(name) ?? PatternFor(name);

    /// <summary>Returns the setting of the longest matching prefix, or null.</summary>
    public Limit? PatternFor(ReadOnlySpan<byte> name)
    {
        foreach (int length in _prefixLengths)
        {
            if (length <= name.Length && Get([.. name[..length], Wildcard]) is { } shared)
                return shared;
        }

        return null;
    }

    /// <summary>Returns up to <paramref name="limit"/> names that sort after <paramref name="name"/>, in ordinal order.</summary>
    public IEnumerable<byte[]> After(byte[] name, int limit) =>
        _byName.Keys.SkipWhile(one => one.AsSpan().SequenceCompareTo(name) <= 0).Take(limit);

    /// <summary>Counts the names that match <see cref="QueuePatterns"/>.</summary>
    public int CountMatching(ReadOnlySpan<byte> patterns)
    {
        int count = 0;
        foreach (byte[] name in _byName.Keys)
            count += QueuePatterns.Match(patterns, name) ? 1 : 0;
        return count;
    }

    public void Set(ReadOnlySpan<byte> name, Limit limit)
    {
        byte[] key = name.ToArray();
        Remove(name);
        using var encoded = new PooledBuffer();
        var writer = new MessagePackWriter(encoded);
        writer.WriteRecordHeader(RequiredFields);
        writer.WriteString(name);
        limit.Write(writer);
        long slot = _slab.Allocate();
        _slab.Write(slot, blobs.Write(encoded.WrittenSpan));
        _byName.Add(key, new Setting(slot, limit));
        RebuildPrefixLengths();
    }

    /// <summary>Removes a setting. Returns false if it does not exist.</summary>
    public bool Remove(ReadOnlySpan<byte> name)
    {
        if (!_byName.Remove(name.ToArray(), out Setting? setting))
            return false;
        blobs.Free(_slab.Read<BlobRef>(setting.Slot));
        _slab.Free(setting.Slot);
        RebuildPrefixLengths();
        return true;
    }

    private void RebuildPrefixLengths()
    {
        _prefixLengths.Clear();
        _prefixLengths.AddRange(
            _byName.Keys.Where(name => name[^1] == Wildcard).Select(name => name.Length - 1).Distinct().OrderDescending()
        );
    }

    private sealed record Setting(long Slot, Limit Limit);
}
