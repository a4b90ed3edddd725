using System.Runtime.InteropServices;
using RaftQueue.Jobs.Structures;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// The decoded directory of one job's messages: <c>[ entries, droppedEntries ; awaited, unreadCount ]</c>. Each message is a
/// separate blob, so that a new one does not rewrite the others.
/// </summary>
internal sealed class Mailbox
{
    private const int RequiredFields = 2;

    /// <summary>The messages in the order in which they were sent.</summary>
    public List<Entry> Entries { get; } = [];

    /// <summary>The latest messages with keys that reschedules have dropped. A sender may still repeat them.</summary>
    public List<Entry> Dropped { get; } = [];

    /// <summary>The message for which the job was released. It is cleared when the job is leased or finishes.</summary>
    public MessagePosition? Awaited { get; set; }

    /// <summary>How many messages were unread when the job succeeded. See <see cref="JobRecord.HasUnreadMessages"/>.</summary>
    public int UnreadCount { get; set; }

    public bool IsEmpty => Entries.Count == 0 && Dropped.Count == 0 && Awaited is null;

    public int CountOf(ulong nameHash) => Entries.Count(entry => entry.NameHash == nameHash);

    /// <summary>Returns the index of the message that was sent with a key, or null if there is none.</summary>
    public int? FindKey(ulong keyHash) =>
        Entries.Concat(Dropped).Where(entry => entry.KeyHash == keyHash).Select(entry => (int?)entry.Index).FirstOrDefault();

    public static Mailbox Read(ReadOnlySpan<byte> encoded)
    {
        var reader = new MessagePackReader(encoded);
        MessagePosition? awaited = null;
        int unreadCount = 0;
        bool isValid =
            reader.TryReadRecordHeader(RequiredFields, out int rest)
            & reader.TryReadBinary(out ReadOnlySpan<byte> entries)
            & reader.TryReadBinary(out ReadOnlySpan<byte> dropped)
            & (reader.TryReadAbsent(ref rest) || MessagePosition.TryRead(ref reader, out awaited))
            & (reader.TryReadAbsent(ref rest) || reader.TryReadInt32(out unreadCount));
        Invariant.That(isValid, "a stored mailbox can be decoded");
        var mailbox = new Mailbox { Awaited = awaited, UnreadCount = unreadCount };
        mailbox.Entries.AddRange(MemoryMarshal.Cast<byte, Entry>(entries));
        mailbox.Dropped.AddRange(MemoryMarshal.Cast<byte, Entry>(dropped));
        return mailbox;
    }

    public void Write(in MessagePackWriter writer)
    {
        RecordWriter record = writer.WriteRecordHeader(RequiredFields);
        writer.WriteBinary(MemoryMarshal.AsBytes(CollectionsMarshal.AsSpan(Entries)));
        writer.WriteBinary(MemoryMarshal.AsBytes(CollectionsMarshal.AsSpan(Dropped)));
        if (record.BeginOptional(Awaited is not null))
            Awaited!.Write(writer);
        if (record.BeginOptional(UnreadCount != 0))
            writer.WriteInt64(UnreadCount);
    }

    /// <summary>The stored form (little endian) of a reference to a message.</summary>
    /// <param name="KeyHash">The hash of the sender's key, or 0 if there is none.</param>
    /// <param name="Content">The encoded <see cref="MessageView"/> without its index, which a reschedule can change.</param>
    [StructLayout(LayoutKind.Sequential, Pack = 1)]
    public readonly record struct Entry(ulong NameHash, ulong KeyHash, BlobRef Content, int Index, int PayloadBytes);
}
