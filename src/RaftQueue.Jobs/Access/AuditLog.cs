using System.Globalization;
using System.Text;
using RaftQueue.Jobs.Structures;
using RaftQueue.MessagePack;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// The latest <see cref="JobLimits.MaxAuditEntries"/> audit entries, stored in pages and indexed in memory. A full log evicts
/// from the token with the most entries, from its most frequent kind of request, and from that kind's most frequent request. A
/// flood therefore displaces itself, instead of the history of other tokens or the other actions of its own.
/// </summary>
internal sealed class AuditLog(ShardState state, int header, BlobStore blobs)
{
    // Each record references a blob with an encoded AuditEntry.
    private readonly RecordSlab _slab = new(state.Pages, PageNumber.Root, header, sizeof(ulong));
    private readonly SortedList<ulong, long> _slots = [];
    private readonly Group _all = new();

    public void Open()
    {
        var entries = new List<(ulong Id, long Slot, ulong[] Path)>();
        for (long slot = _slab.NextAllocated(0); slot != 0; slot = _slab.NextAllocated(slot))
        {
            var reader = new MessagePackReader(Load(slot));
            AuditEntry? entry = AuditEntry.Read(ref reader);
            Invariant.That(entry is not null, "a stored audit entry can be decoded");
            entries.Add((entry.Id, slot, PathOf(entry)));
        }

        foreach ((ulong id, long slot, ulong[] path) in entries.OrderBy(static entry => entry.Id))
            Index(id, slot, path);
    }

    public ResultCode Append(ReadOnlySpan<byte> body)
    {
        if (!AuditCommand.TryRead(body, out AuditEntry? entry))
            return ResultCode.InvalidCommand;
        Append(entry);
        return ResultCode.Ok;
    }

    /// <summary>Marks the gap that a restore leaves in the log. A cluster that has never recorded anything has no gap.</summary>
    public void RecordRestore(long lastEntryMs, int secrets)
    {
        if (_slots.Count == 0)
            return;
        var time = DateTimeOffset.FromUnixTimeMilliseconds(
            Math.Min(lastEntryMs, DateTimeOffset.MaxValue.ToUnixTimeMilliseconds())
        );
        string detail = string.Create(CultureInfo.InvariantCulture, $"state as of {time:s}Z; token secrets restored: {secrets}");
        Append(new AuditEntry("", Roles.None, "", "CLI", "raftqueue restore", detail, "ok") { Kind = "restore" });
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

    private static ulong KeyOf(string text) => StableHash.Hash64(Encoding.ASCII.GetBytes(text));

    /// <summary>Returns the keys of an entry's groups, from the outermost to the innermost.</summary>
    private static ulong[] PathOf(AuditEntry entry) =>
        [KeyOf(entry.Token), KeyOf(entry.Kind) ^ (ulong)entry.Role, KeyOf($"{entry.Action}\n{entry.Detail}")];

    private void Append(AuditEntry entry)
    {
        ulong[] path = PathOf(entry);
        if (entry.Token.Length == 0 && _all.CountOf(path[0]) >= JobLimits.MaxAuditEntriesWithoutToken)
            Delete(_all.RemoveFrom(path[0]));
        else if (_slots.Count >= JobLimits.MaxAuditEntries)
            Delete(_all.RemoveMostFrequent());
        entry = entry with { Id = ++state.Root.LastSequence, AtMs = state.Entry.Now };
        using var encoded = new PooledBuffer();
        entry.Write(new MessagePackWriter(encoded));
        long slot = _slab.Allocate();
        _slab.Write(slot, blobs.Write(encoded.WrittenSpan));
        Index(entry.Id, slot, path);
    }

    private void Index(ulong id, long slot, ulong[] path)
    {
        _slots.Add(id, slot);
        _all.Add(id, path);
    }

    private void Delete(ulong id)
    {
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

    /// <summary>A set of entries, which is partitioned into subgroups unless it is an innermost group.</summary>
    private sealed class Group
    {
        private readonly List<ulong> _ids = []; // in increasing order
        private Dictionary<ulong, Group>? _subgroups;

        public int CountOf(ulong key) => _subgroups?.GetValueOrDefault(key)?._ids.Count ?? 0;

        public void Add(ulong id, ReadOnlySpan<ulong> path)
        {
            _ids.Add(id);
            if (path.IsEmpty)
                return;
            if (!(_subgroups ??= []).TryGetValue(path[0], out Group? subgroup))
                _subgroups.Add(path[0], subgroup = new Group());
            subgroup.Add(id, path[1..]);
        }

        /// <summary>Follows the largest subgroups, and removes and returns the oldest id of the innermost one.</summary>
        public ulong RemoveMostFrequent()
        {
            // Ids are unique, so the choice does not depend on the order of the dictionary.
            if (_subgroups is not null)
                return RemoveFrom(_subgroups.MinBy(static pair => (-pair.Value._ids.Count, pair.Value._ids[0])).Key);
            ulong id = _ids[0];
            _ids.RemoveAt(0);
            return id;
        }

        public ulong RemoveFrom(ulong key)
        {
            Group subgroup = _subgroups![key];
            ulong id = subgroup.RemoveMostFrequent();
            if (subgroup._ids.Count == 0)
                _subgroups.Remove(key);
            _ids.RemoveAt(_ids.BinarySearch(id));
            return id;
        }
    }
}
