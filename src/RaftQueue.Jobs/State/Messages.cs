using System.Runtime.InteropServices;
using RaftQueue.Jobs.Structures;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.State;

/// <summary>
/// Stores the messages to other shards until their delivery is confirmed. Each has an entry in the timer tree that never fires
/// and serves only to list the messages in order.
/// </summary>
internal sealed class Messages(PageStore pages, int header, BlobStore blobs, Timers timers)
{
    private readonly RecordSlab _slab = new(pages, PageNumber.Root, header, Record.StoredBytes);

    /// <summary>Adds a message for another shard.</summary>
    /// <param name="number">A number from the shard's job sequence, unique among jobs and messages.</param>
    /// <param name="to">The destination shard. Unused if the message names a dead letter queue, which determines it.</param>
    /// <param name="type">The command that the destination applies.</param>
    /// <param name="content">The record that follows the command's envelope.</param>
    public void Add(ulong number, ShardId to, CommandType type, ReadOnlySpan<byte> content)
    {
        Invariant.That(type.IsShardMessage(), "CommandTypes.IsShardMessage lists every message type, so that backups pause it");
        long slot = _slab.Allocate();
        _slab.Write(
            slot,
            new Record
            {
                Number = number,
                Content = blobs.Write(content),
                To = to.Value,
                Type = type,
            }
        );
        timers.Insert(TimerKind.Message, Timers.Never, number, slot);
    }

    public (ulong Number, ShardId To, CommandType Type, byte[] Content) Read(long slot)
    {
        var record = _slab.Read<Record>(slot);
        byte[] content = new byte[blobs.Length(record.Content)];
        blobs.Read(record.Content, content);
        return (record.Number, new ShardId(record.To), record.Type, content);
    }

    /// <summary>
    /// Removes a message from the outbox after it was delivered to another shard. Returns false if <c>slot</c> does not hold the
    /// message with this number. It is safe to pass an invalid slot.
    /// </summary>
    public bool TryTake(long slot, ulong number, out ShardId to, out CommandType type, out byte[] content)
    {
        (to, type, content) = (default, default, []);
        if (!_slab.TryPin(slot, PageIntent.Read, out RecordHandle handle))
            return false;
        handle.Dispose();
        var record = _slab.Read<Record>(slot);
        if (record.Number != number)
            return false;
        (_, to, type, content) = Read(slot);
        timers.Remove(TimerKind.Message, Timers.Never, number, slot);
        blobs.Free(record.Content);
        _slab.Free(slot);
        return true;
    }

    /// <summary>The stored form of a message to another shard (little endian).</summary>
    [StructLayout(LayoutKind.Sequential, Pack = 2)]
    private struct Record
    {
        /// <summary>The space of a record in its page. The bytes after the last field are reserved for new fields.</summary>
        public const int StoredBytes = 32;

        public ulong Number;
        public BlobRef Content;
        public ushort To;
        public CommandType Type;
    }
}
