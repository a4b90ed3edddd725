using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using RaftQueue.Jobs.Structures;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.State;

/// <summary>
/// Stores the hash of each <see cref="DeduplicationKey"/> with the first result of its job. A key belongs to its queue's name and
/// not to a job, so it outlasts the job and a deletion of the queue. It counts toward the bytes of the queue that stored it.
/// </summary>
internal sealed class DeduplicationKeys(ShardState state, int header)
{
    /// <summary>What a key's record, index entry and timer count as.</summary>
    public const int BytesPerKey = 80;

    private readonly RecordSlab _slab = new(state.Pages, PageNumber.Root, header, Unsafe.SizeOf<Record>());
    private readonly HashIndex _index = new(state.Pages, PageNumber.Root, header + RecordSlab.HeaderSize);

    public UInt128 HashOf(ReadOnlySpan<byte> queue, ReadOnlySpan<byte> key)
    {
        ulong seed = state.Root.HashSeed;
        ulong scope = StableHash.Hash64(queue, seed, 0);
        return new UInt128(StableHash.Hash64(key, ~seed, scope), StableHash.Hash64(key, seed, scope));
    }

    /// <summary>Returns the result for a repetition, or null if the key is free. Its timer may be overdue.</summary>
    public EnqueueRow? Find(UInt128 hash)
    {
        foreach (long slot in _index.Find((ulong)hash))
        {
            var record = _slab.Read<Record>(slot);
            if (record.Hash == hash && record.ExpiresAt > state.Now)
                return EnqueueRow.OfRepetition(record.Sequence, record.JobSlot, (JobState)record.State);
        }

        return null;
    }

    public void Add(UInt128 hash, QueueState queue, in EnqueueRow result)
    {
        long slot = _slab.Allocate();
        var record = new Record
        {
            Hash = hash,
            Sequence = result.Sequence,
            JobSlot = result.Slot,
            ExpiresAt = state.Now + DeduplicationKey.WindowMs,
            Queue = queue.Page.Value,
            State = (ushort)result.State,
        };
        _slab.Write(slot, record);
        _index.Add((ulong)hash, slot);
        state.Timers.Insert(TimerKind.Deduplication, record.ExpiresAt, record.Sequence, slot);
        Count(queue, 1);
    }

    /// <summary>Removes a key and its timer.</summary>
    public void Remove(long slot)
    {
        var record = _slab.Read<Record>(slot);
        state.Timers.Remove(TimerKind.Deduplication, record.ExpiresAt, record.Sequence, slot);
        Invariant.That(_index.Remove((ulong)record.Hash, slot), "a stored deduplication key is in the index");
        _slab.Free(slot);
        Count(state.Queues.At(record.Queue), -1);
    }

    /// <summary>Returns the page of the queue that counts each key. It reads all keys, so only checks may use it.</summary>
    public IEnumerable<uint> Owners()
    {
        for (long slot = 0; (slot = _slab.NextAllocated(slot)) != 0; )
            yield return _slab.Read<Record>(slot).Queue;
    }

    private void Count(QueueState queue, int change)
    {
        queue.Record.HeldKeys += change;
        state.Bytes.Add(queue, change * BytesPerKey);
    }

    /// <summary>The page layout (little endian) of a key, which has 42 bytes.</summary>
    [StructLayout(LayoutKind.Sequential, Pack = 2)]
    private struct Record
    {
        public UInt128 Hash;
        public ulong Sequence;
        public UInt48 JobSlot;
        public UInt48 ExpiresAt;
        public uint Queue;
        public ushort State;
    }
}
