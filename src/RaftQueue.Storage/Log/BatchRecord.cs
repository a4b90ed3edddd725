using System.Runtime.InteropServices;
using RaftQueue.Primitives;

namespace RaftQueue.Storage;

/// <summary>
/// One change that a batch makes to a shard. A run is <see cref="Count"/> entries starting at <see cref="Index"/>, which occupy
/// <see cref="Bytes"/> bytes of the batch's data and follow an entry of <see cref="Term"/>. They supersede all of the shard's
/// entries from that index on. A restart has no data and means that the log begins after <see cref="Index"/> of
/// <see cref="Term"/>, because a checkpoint was received.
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

    /// <summary>Gets the entry that precedes a run.</summary>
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
