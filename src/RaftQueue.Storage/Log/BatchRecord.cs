using System.Runtime.InteropServices;
using RaftQueue.Primitives;

namespace RaftQueue.Storage;

/// <summary>
/// One change that a write batch makes to a shard's log. There are two kinds. A run appends <see cref="Count"/> entries starting
/// at <see cref="Index"/>, replacing any existing entries from that index on; the entries occupy <see cref="Bytes"/> bytes of the
/// batch's data, and <see cref="Term"/> is the term of the preceding entry. A restart has no data and makes the log begin after
/// the position (<see cref="Term"/>, <see cref="Index"/>), because a checkpoint was received.
/// </summary>
[StructLayout(LayoutKind.Sequential)]
internal readonly record struct BatchRecord(
    BatchRecordKind Kind,
    ShardId Shard,
    int Count,
    LogIndex Index,
    Term Term,
    Term LastTerm,
    int Bytes
)
{
    /// <summary>
    /// The encoded size. The layout matches the one in memory: kind u8, zero u8, shard u16, count i32, index i64, term i64, last
    /// term i64, bytes i32, zero i32.
    /// </summary>
    public const int Size = 40;

    /// <summary>Gets the end of the shard's log after this record.</summary>
    public LogPosition Last => Kind == BatchRecordKind.Restart ? new(Term, Index) : new(LastTerm, Index + (Count - 1));

    /// <summary>
    /// Gets the position of the log entry just before this record's first entry. Valid only for a record that appends entries.
    /// </summary>
    public LogPosition Before => new(Term, Index.Previous);

    public void Write(Span<byte> into)
    {
        MemoryMarshal.Write(into, in this);
        into[1] = 0; // the padding between and after the fields may contain garbage
        into[36..Size].Clear();
    }

    public static bool TryRead(ReadOnlySpan<byte> from, out BatchRecord record)
    {
        record = MemoryMarshal.Read<BatchRecord>(from);
        return record.Kind switch
        {
            BatchRecordKind.Run => record is { Count: > 0, Bytes: > 0, Index.Value: > 0 },
            BatchRecordKind.Restart => record is { Count: 0, Bytes: 0, Index.Value: >= 0 },
            _ => false,
        };
    }
}
