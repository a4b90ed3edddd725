using System.Buffers.Binary;
using System.Runtime.InteropServices;
using RaftQueue.Jobs.Structures;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.State;

/// <summary>
/// Deduplicates messages between shards, however late they are repeated. A receipt stores a message's result until the sender
/// has confirmed the delivery. Each message names the previous unconfirmed one to the same shard, so every number between the two
/// is confirmed. The receipts in that range are discarded, and only the range is remembered.
/// </summary>
/// <remarks>
/// A sender only sends its oldest <see cref="JobLimits.MaxMessagesInFlight"/> unconfirmed messages, not counting invalid
/// ones. Once such a batch has arrived, no receipt is left for a confirmed message that precedes the end of the batch,
/// even if a message keeps failing.
/// </remarks>
internal sealed class Receipts(PageStore pages, int header, BlobStore blobs)
{
    private readonly RecordSlab _slab = new(pages, PageNumber.Root, header, Record.StoredBytes);

    // Each entry is (sender shard << 32, message number, slot of the receipt). The confirmed ranges of a sender never overlap.
    private readonly OrderedTree _byKey = new(pages, PageNumber.Root, header + RecordSlab.HeaderSize);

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

    /// <summary>
    /// Records the range of numbers that an arriving message reports as confirmed, and discards the receipts in that range.
    /// Returns false, and changes nothing, if the message itself is known to be confirmed.
    /// </summary>
    public bool TryAdmit(in CommandEnvelope envelope)
    {
        if (envelope.PreviousMessage is not { } previous || !TryParse(envelope.ScopedKey, out TreeEntry key))
            return true;
        bool isKnown = TryLocate(key, out TreeEntry entry, out Record record);
        if (isKnown && entry.Minor != key.Minor)
            return false;
        if (!isKnown)
        {
            entry = key with { Value = _slab.Allocate() };
            record = new Record { ConfirmedAfter = key.Minor, Result = BlobRef.None };
            _byKey.Insert(entry);
        }

        TreeEntry start = key with { Minor = (long)Math.Min(previous, (ulong)key.Minor), Value = TreeEntry.MaxValue };
        record.ConfirmedAfter = Math.Min(record.ConfirmedAfter, start.Minor);
        while (_byKey.TryNext(start, out TreeEntry confirmed) && confirmed.IsBefore(entry))
        {
            var discarded = _slab.Read<Record>(confirmed.Value);
            record.ConfirmedAfter = Math.Min(record.ConfirmedAfter, discarded.ConfirmedAfter);
            _byKey.Remove(confirmed);
            if (!discarded.Result.IsNone)
                blobs.Free(discarded.Result);
            _slab.Free(confirmed.Value);
        }

        _slab.Write(entry.Value, record);
        return true;
    }

    /// <summary>Returns whether the message with this key has been applied, even if its receipt was discarded.</summary>
    public bool WasApplied(ReadOnlySpan<byte> messageKey) =>
        TryParse(messageKey, out TreeEntry key)
        && TryLocate(key, out TreeEntry entry, out Record record)
        && (entry.Minor != key.Minor || record.Index != 0);

    /// <summary>Returns whether the message's result is stored, and if so, its log index and the encoded result.</summary>
    public bool TryFind(in CommandEnvelope envelope, out LogIndex index, out byte[] result)
    {
        (index, result) = (default, []);
        if (!TryRead(envelope, out _, out Record record) || record.Index == 0)
            return false;
        index = new LogIndex(record.Index);
        if (record.Result.IsNone)
            return true;
        result = new byte[blobs.Length(record.Result)];
        blobs.Read(record.Result, result);
        return true;
    }

    /// <summary>Stores the result of a message that <see cref="TryAdmit"/> has admitted, for replay to duplicates.</summary>
    public void Add(in CommandEnvelope envelope, LogIndex index, ReadOnlySpan<byte> result)
    {
        if (!TryRead(envelope, out long slot, out Record record))
            return;
        Invariant.That(record.Index == 0, "a message is applied once");
        record.Index = index.Value;
        record.Result = result.IsEmpty ? BlobRef.None : blobs.Write(result);
        _slab.Write(slot, record);
    }

    /// <summary>Reads the message's own receipt. Returns false if it has none.</summary>
    private bool TryRead(in CommandEnvelope envelope, out long slot, out Record record)
    {
        (slot, record) = (0, default);
        if (envelope.PreviousMessage is null || !TryParse(envelope.ScopedKey, out TreeEntry key))
            return false;
        bool isKnown = TryLocate(key, out TreeEntry entry, out record);
        slot = entry.Value;
        return isKnown && entry.Minor == key.Minor;
    }

    /// <summary>Finds the message's own receipt, or the later receipt whose confirmed range contains the message.</summary>
    private bool TryLocate(in TreeEntry key, out TreeEntry entry, out Record record)
    {
        record = default;
        if (!_byKey.TryNext(key, out entry) || entry.Major != key.Major)
            return false;
        record = _slab.Read<Record>(entry.Value);
        return entry.Minor == key.Minor || record.ConfirmedAfter < key.Minor;
    }

    /// <summary>
    /// Extracts the key under which a message from another shard is recorded as received, which consists of its sender and
    /// message number. Returns false for a key that <see cref="KeyOf"/> did not create.
    /// </summary>
    private static bool TryParse(ReadOnlySpan<byte> messageKey, out TreeEntry key)
    {
        key = default;
        ulong number = BinaryPrimitives.ReadUInt64LittleEndian(messageKey);
        ulong shiftedSender = BinaryPrimitives.ReadUInt64LittleEndian(messageKey[sizeof(ulong)..]);
        if (number > TreeEntry.MaxMinor || shiftedSender > TreeEntry.MaxMajor)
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
        /// <summary>The space of a record in its page. The bytes after the last field are reserved for new fields.</summary>
        public const int StoredBytes = 32;

        /// <summary>The sender has confirmed every message after this number and before the receipt's own.</summary>
        public long ConfirmedAfter;

        /// <summary>The index of the log entry that applied the message, or 0 if it has only been rejected so far.</summary>
        public long Index;
        public BlobRef Result;
    }
}
