using System.Buffers.Binary;
using System.Runtime.InteropServices;
using RaftQueue.Primitives;

namespace RaftQueue.Storage;

/// <summary>
/// The state of one shard before a batch's own records. Every batch stores a row for every shard. Entries up to
/// <see cref="Released"/> are no longer needed, the log ends at <see cref="Last"/>, and <see cref="Floor"/> is the former end of
/// a corrupted log (zero if no entries have to be recovered). The rows let a reader determine which entries of which shard were
/// lost with an unreadable batch.
/// </summary>
[StructLayout(LayoutKind.Sequential, Pack = 1)]
internal readonly record struct ShardRow(LogPosition Released, LogPosition Last, LogPosition Floor)
{
    /// <summary>
    /// The encoded size: the shard (u16), then the term (i64) and index (i64) of each of <c>Released</c>, <c>Last</c> and
    /// <c>Floor</c>, in their in-memory layout.
    /// </summary>
    public const int Size = 2 + (3 * 16);

    public void Write(Span<byte> into, ShardId shard)
    {
        BinaryPrimitives.WriteUInt16LittleEndian(into, shard.Value);
        MemoryMarshal.Write(into[2..], in this);
    }

    public static ShardRow Read(ReadOnlySpan<byte> from, out ShardId shard)
    {
        shard = new ShardId(BinaryPrimitives.ReadUInt16LittleEndian(from));
        return MemoryMarshal.Read<ShardRow>(from[2..]);
    }

    /// <summary>
    /// Returns this row updated for a log that now ends at <c>last</c>. If the log once lost entries, <c>Floor</c> records where
    /// it ended before the loss, and is cleared once the log reaches that position again.
    /// </summary>
    public ShardRow EndingAt(LogPosition last) => this with { Last = last, Floor = last.IsUpToDateWith(Floor) ? default : Floor };
}
