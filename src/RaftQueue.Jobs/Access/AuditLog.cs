using RaftQueue.Jobs.Commands;
using RaftQueue.Jobs.Structures;
using RaftQueue.MessagePack;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// The latest <see cref="JobLimits.MaxAuditEntries"/> audit entries, stored in pages and indexed in memory. A full log evicts
/// from the token and role that have the most entries, so that one caller cannot displace the history of the others.
/// </summary>
internal sealed class AuditLog(ShardState state, int header, BlobStore blobs)
{
    // Each record references a blob with an encoded AuditEntry.
    private readonly RecordSlab _slab = new(state.Pages, PageNumber.Root, header, sizeof(ulong));
    private readonly SortedList<ulong, long> _slots = [];
    private readonly Dictionary<(string Token, Roles Role), Queue<ulong>> _idsBySource = [];

    public void Open()
    {
        var entries = new List<(ulong Id, long Slot, string Token, Roles Role)>();
        for (long slot = _slab.NextAllocated(0); slot != 0; slot = _slab.NextAllocated(slot))
        {
            var reader = new MessagePackReader(Load(slot));
            AuditEntry? entry = AuditEntry.Read(ref reader);
            Invariant.That(entry is not null, "a stored audit entry can be decoded");
            entries.Add((entry.Id, slot, entry.Token, entry.Role));
        }

        foreach ((ulong id, long slot, string token, Roles role) in entries.OrderBy(static entry => entry.Id))
            Index(id, slot, (token, role));
    }

    public ResultCode Append(ReadOnlySpan<byte> body)
    {
        if (!AuditCommand.TryRead(body, out AuditEntry? entry))
            return ResultCode.InvalidCommand;
        if (_slots.Count >= JobLimits.MaxAuditEntries)
            Evict();
        entry = entry with { Id = ++state.Root.LastSequence, AtMs = state.Entry.Now };
        using var encoded = new PooledBuffer();
        entry.Write(new MessagePackWriter(encoded));
        long slot = _slab.Allocate();
        _slab.Write(slot, blobs.Write(encoded.WrittenSpan));
        Index(entry.Id, slot, (entry.Token, entry.Role));
        return ResultCode.Ok;
    }

    /// <summary>Writes up to <paramref name="limit"/> entries with ids below <paramref name="beforeId"/>, newest first.</summary>
    public void Write(ulong beforeId, int limit, PooledBuffer into)
    {
        int at = _slots.Count - 1;
        while (at >= 0 && _slots.GetKeyAtIndex(at) >= beforeId)
            at--;
        for (; at >= 0 && limit > 0; at--, limit--)
            into.Write(Load(_slots.GetValueAtIndex(at)));
    }

    private void Index(ulong id, long slot, (string, Roles) source)
    {
        _slots.Add(id, slot);
        if (!_idsBySource.TryGetValue(source, out Queue<ulong>? ids))
            _idsBySource.Add(source, ids = new Queue<ulong>());
        ids.Enqueue(id);
    }

    private void Evict()
    {
        // Ids are unique, so the choice does not depend on the order of the dictionary.
        ((string, Roles) source, Queue<ulong> ids) = _idsBySource.MinBy(static pair => (-pair.Value.Count, pair.Value.Peek()));
        ulong id = ids.Dequeue();
        if (ids.Count == 0)
            _idsBySource.Remove(source);
        long slot = _slots[id];
        _slots.Remove(id);
        blobs.Free(_slab.Read<BlobRef>(slot));
        _slab.Free(slot);
    }

    private byte[] Load(long slot)
    {
        BlobRef blob = _slab.Read<BlobRef>(slot);
        byte[] encoded = new byte[blobs.Length(blob)];
        blobs.Read(blob, encoded);
        return encoded;
    }
}
