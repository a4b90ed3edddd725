using System.Buffers.Binary;
using System.Runtime.InteropServices;
using RaftQueue.Jobs.Commands;
using RaftQueue.Jobs.Structures;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.State;

/// <summary>
/// Deduplicates messages between shards by storing the results of the last <see cref="JobLimits.ReceiptsPerShard"/> messages from
/// each sender. Unlike idempotency keys, receipts do not expire with time. A sender has fewer unconfirmed messages in flight than
/// that, so a message that it repeats after an outage of any length is still recognized.
/// </summary>
internal sealed class Receipts(PageStore pages, int header, BlobStore blobs)
{
    private const int ByKeyField = RecordSlab.HeaderSize;
    private const int ByAgeField = ByKeyField + OrderedTree.HeaderSize;
    private const int CounterField = ByAgeField + OrderedTree.HeaderSize;

    private readonly PageHeader _header = new(pages, PageNumber.Root, header, CounterField + sizeof(long));
    private readonly RecordSlab _slab = new(pages, PageNumber.Root, header, Marshal.SizeOf<Record>());

    // Finds the stored result (receipt) of a message from another shard. Each entry is (sender shard << 32, message number, slot
    // of the receipt).
    private readonly OrderedTree _byKey = new(pages, PageNumber.Root, header + ByKeyField);

    // The receipts (stored results of messages from other shards), ordered by age for each sender. Each entry is (sender shard,
    // arrival order, receipt slot).
    private readonly OrderedTree _byAge = new(pages, PageNumber.Root, header + ByAgeField);

    /// <summary>
    /// Builds the idempotency key of a message between shards from the message's number (8 bytes), four zero bytes and the
    /// sending shard (2 bytes). The same value serves as the hash of the request body.
    /// </summary>
    public static CommandEnvelope KeyOf(ulong number, ShardId sender)
    {
        byte[] key = new byte[CommandEnvelope.HashBytes];
        BinaryPrimitives.WriteUInt64LittleEndian(key, number);
        BinaryPrimitives.WriteUInt16LittleEndian(key.AsSpan(sizeof(ulong) + sizeof(uint)), sender.Value);
        return new CommandEnvelope { ScopedKey = key, BodyHash = key };
    }

    /// <summary>Returns whether the message has already been applied, and if so, its log index and encoded result.</summary>
    public bool TryFind(in CommandEnvelope envelope, out LogIndex index, out byte[] result)
    {
        (index, result) = (default, []);
        if (
            !TryParse(envelope, out TreeEntry key)
            || !_byKey.TryNext(key, out TreeEntry found)
            || found with { Value = 0 } != key
        )
            return false;
        var record = _slab.Read<Record>(found.Value);
        index = new LogIndex(record.Index);
        if (record.Result.IsNone)
            return true;
        result = new byte[blobs.Length(record.Result)];
        blobs.Read(record.Result, result);
        return true;
    }

    /// <summary>
    /// Records the result of a message from another shard, so that a duplicate can be recognized. The message must not have been
    /// recorded before. If too many messages from that shard are recorded, the oldest is evicted.
    /// </summary>
    public void Add(in CommandEnvelope envelope, LogIndex index, ReadOnlySpan<byte> result)
    {
        if (!TryParse(envelope, out TreeEntry key))
            return;
        long slot = _slab.Allocate();
        BlobRef blob = result.IsEmpty ? BlobRef.None : blobs.Write(result);
        _slab.Write(
            slot,
            new Record
            {
                Time = key.Time,
                Sequence = key.Sequence,
                Index = index.Value,
                Result = blob,
            }
        );
        Invariant.That(_byKey.Insert(key with { Value = slot }), "a message has one receipt");
        var start = new TreeEntry(key.Time >> 32, 0, 0);
        _byAge.Insert(start with { Sequence = _header.AddToInt64(CounterField, 1), Value = slot });
        if (_byAge.CountBetween(start, start with { Time = start.Time + 1 }, int.MaxValue) <= JobLimits.ReceiptsPerShard)
            return;

        _byAge.TryNext(start, out TreeEntry oldest);
        var evicted = _slab.Read<Record>(oldest.Value);
        _byAge.Remove(oldest);
        _byKey.Remove(new TreeEntry(evicted.Time, evicted.Sequence, oldest.Value));
        if (!evicted.Result.IsNone)
            blobs.Free(evicted.Result);
        _slab.Free(oldest.Value);
    }

    /// <summary>
    /// Extracts the key under which a message from another shard is recorded as received, which consists of its sender and
    /// message number. Returns false for an envelope that <see cref="KeyOf"/> did not create.
    /// </summary>
    private static bool TryParse(in CommandEnvelope envelope, out TreeEntry key)
    {
        key = default;
        if (!envelope.HasKey || !envelope.ScopedKey.SequenceEqual(envelope.BodyHash))
            return false;
        ulong number = BinaryPrimitives.ReadUInt64LittleEndian(envelope.ScopedKey);
        ulong shiftedSender = BinaryPrimitives.ReadUInt64LittleEndian(envelope.ScopedKey[sizeof(ulong)..]);
        if (number > TreeEntry.MaxSequence || shiftedSender > TreeEntry.MaxTime)
            return false;
        key = new TreeEntry((long)shiftedSender, (long)number, 0);
        return true;
    }

    /// <summary>
    /// The stored layout (little endian) of a receipt, which is the saved result of a message from another shard.
    /// </summary>
    [StructLayout(LayoutKind.Sequential, Pack = 2)]
    private struct Record
    {
        public long Time;
        public long Sequence;
        public long Index;
        public BlobRef Result;
    }
}
