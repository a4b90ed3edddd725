using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using RaftQueue.Jobs.Structures;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.State;

/// <summary>
/// Stores idempotency keys with the result of the first request that used each. The key of a lease request is removed when its
/// last lease ends. All other keys are kept in a tree ordered by expiry time, and only the first of them has a timer.
/// </summary>
internal sealed class IdempotencyKeys
{
    /// <summary>
    /// Keys with the same expiry time are ordered by their top 52 bits, which is all that fits in a tree entry.
    /// </summary>
    private const int SortKeyShift = 128 - 52;

    private readonly RecordSlab _slab;
    private readonly HashIndex _index;
    private readonly BlobStore _blobs;
    private readonly OrderedTree _expiries;
    private readonly Timers _timers;
    private readonly ScratchBuffer _result = new();
    private long _reserved;

    public IdempotencyKeys(RecordSlab slab, HashIndex index, BlobStore blobs, OrderedTree expiries, Timers timers)
    {
        Invariant.That(
            Unsafe.SizeOf<IdempotencyRecord>() == IdempotencyRecord.RecordSize,
            "IdempotencyRecord has its declared size"
        );
        _slab = slab;
        _index = index;
        _blobs = blobs;
        _expiries = expiries;
        _timers = timers;
    }

    public long Count => _slab.Count - (_reserved == 0 ? 0 : 1);

    /// <summary>
    /// The total time that passed between taking backups and restoring them, during which idempotency keys do not age. Stored
    /// expiry times lag cluster time by this offset, but all members of this class take and return cluster time.
    /// </summary>
    public long ClockOffsetMs { get; set; }

    /// <summary>The expiry time of the oldest key that expires by time, or <c>long.MaxValue</c> if there is none.</summary>
    public long FirstExpiryMs => _expiries.TryFirst(out TreeEntry first) ? first.Major + ClockOffsetMs : long.MaxValue;

    /// <summary>Looks up the envelope's key. Returns false if the key is unknown.</summary>
    public bool TryFind(in CommandEnvelope envelope, out long slot, out IdempotencyRecord record)
    {
        UInt128 key = BinaryPrimitives.ReadUInt128LittleEndian(envelope.ScopedKey);
        foreach (long candidate in _index.Find((ulong)key))
        {
            record = _slab.Read<IdempotencyRecord>(candidate);
            slot = candidate;
            if (record.Key != key)
                continue;
            if (record.ExpiresAt != 0)
                record.ExpiresAt += ClockOffsetMs;
            return true;
        }

        slot = 0;
        record = default;
        return false;
    }

    public static bool HasSameBody(in CommandEnvelope envelope, in IdempotencyRecord record) =>
        BinaryPrimitives.ReadUInt128LittleEndian(envelope.BodyHash) == record.Body;

    /// <summary>Returns the stored result. The span is valid until the next call.</summary>
    public ReadOnlySpan<byte> ReadResult(in IdempotencyRecord record)
    {
        Span<byte> result = _result.Take(_blobs.Length(record.Result));
        _blobs.Read(record.Result, result);
        return result;
    }

    public void TrimBuffers() => _result.Trim();

    /// <summary>
    /// Reserves a record for the next idempotency key and returns its slot, so that leases can refer to the key before it is
    /// stored. If no key is stored, the slot must be released while the same log entry is being applied.
    /// </summary>
    public long Reserve() => _reserved = _slab.Allocate();

    public void ReleaseReserved()
    {
        if (_reserved != 0)
            _slab.Free(_reserved);
        _reserved = 0;
    }

    /// <summary>Stores a new key with the result of its command.</summary>
    /// <param name="index">The log index at which the command was applied.</param>
    /// <param name="expiresAt">The expiry time in Unix milliseconds, or 0 for the key of a lease request.</param>
    /// <param name="leases">The number of leases that the request was granted.</param>
    public void Add(
        in CommandEnvelope envelope,
        CommandType type,
        LogIndex index,
        ReadOnlySpan<byte> result,
        long expiresAt,
        int leases
    )
    {
        long slot = _reserved != 0 ? _reserved : _slab.Allocate();
        _reserved = 0;
        var record = new IdempotencyRecord
        {
            Key = BinaryPrimitives.ReadUInt128LittleEndian(envelope.ScopedKey),
            Body = BinaryPrimitives.ReadUInt128LittleEndian(envelope.BodyHash),
            Index = index.Value,
            Result = _blobs.Write(result),
            ExpiresAt = expiresAt == 0 ? 0 : expiresAt - ClockOffsetMs,
            Type = type,
            Leases = (ushort)leases,
        };
        _slab.Write(slot, record);
        _index.Add((ulong)record.Key, slot);
        if (expiresAt != 0)
            UpdateExpiries(slot, record, isNew: true);
    }

    /// <summary>Records the end of one of the key's leases, and removes the key after the last one.</summary>
    public void LeaseEnded(long slot)
    {
        IdempotencyRecord record = _slab.Read<IdempotencyRecord>(slot);
        Invariant.That(record.Leases > 0, "a lease ends only once");
        record.Leases--;
        if (record.Leases == 0)
            Free(slot, record);
        else
            _slab.Write(slot, record);
    }

    /// <summary>Postpones the expiry of all keys, in constant time.</summary>
    public void SkipTime(long durationMs)
    {
        bool hasTimer = _expiries.TryFirst(out TreeEntry first);
        if (hasTimer)
            RemoveTimer(first);
        ClockOffsetMs += durationMs;
        if (hasTimer)
            InsertTimer(first);
    }

    /// <summary>Evicts the key with the earliest expiry time.</summary>
    public void EvictOldest()
    {
        Invariant.That(_expiries.TryFirst(out TreeEntry first), "a key with an expiry time exists");
        Remove(first.Value);
    }

    /// <summary>Removes a key that has an expiry time.</summary>
    public void Remove(long slot)
    {
        IdempotencyRecord record = _slab.Read<IdempotencyRecord>(slot);
        UpdateExpiries(slot, record, isNew: false);
        Free(slot, record);
    }

    private void Free(long slot, in IdempotencyRecord record)
    {
        Invariant.That(_index.Remove((ulong)record.Key, slot), "a stored idempotency key is in the index");
        _blobs.Free(record.Result);
        _slab.Free(slot);
    }

    private void UpdateExpiries(long slot, in IdempotencyRecord record, bool isNew)
    {
        _expiries.TryFirst(out TreeEntry before);
        var entry = new TreeEntry(record.ExpiresAt, (long)(record.Key >> SortKeyShift), slot);
        Invariant.That(
            isNew ? _expiries.Insert(entry) : _expiries.Remove(entry),
            "an expiring key is in the expiry tree exactly once"
        );
        _expiries.TryFirst(out TreeEntry now);
        if (now == before)
            return;
        if (before != default)
            RemoveTimer(before);
        if (now != default)
            InsertTimer(now);
    }

    private void InsertTimer(in TreeEntry end) =>
        _timers.Insert(TimerKind.Idempotency, end.Major + ClockOffsetMs, (ulong)end.Minor, end.Value);

    private void RemoveTimer(in TreeEntry end) =>
        _timers.Remove(TimerKind.Idempotency, end.Major + ClockOffsetMs, (ulong)end.Minor, end.Value);
}
