using System.Buffers.Binary;
using RaftQueue.Primitives;

namespace RaftQueue.Storage;

/// <summary>The header in front of every write batch. The format is local to this disk.</summary>
/// <remarks>
/// The fixed part is <see cref="FixedSize"/> bytes, little-endian: magic u32, shard row count u16, record count u16, segment i64,
/// offset i32, data bytes i32, synced-to segment i64 and offset i32, extension bytes u16, reserved u16, CRC32C of segment, offset
/// and data u32, and CRC32C of the entire header u32. It is followed by the <see cref="ShardRow"/>s, the
/// <see cref="BatchRecord"/>s, the extension, and the data, which consists of complete entries. The extension is the part of the
/// header in which later releases store their fields; this release writes none and skips it. Both checksums cover the segment's
/// sequence number, so that old content of a recycled file is never accepted, and the offset, so that a misdirected write is not
/// accepted either.
/// </remarks>
/// <param name="Position">The position of the batch in the log.</param>
/// <param name="SyncedTo">The log was synced up to this position when the batch was built.</param>
internal sealed record BatchHeader(
    WalPosition Position,
    WalPosition SyncedTo,
    (ShardId Shard, ShardRow Row)[] Rows,
    BatchRecord[] Records,
    int HeaderBytes,
    int DataBytes,
    uint DataCrc
)
{
    public const int FixedSize = 48;

    private const uint Magic = 0x4851_4252;
    private const int ExtensionBytesOffset = 36;
    private const int DataCrcOffset = 40;
    private const int HeaderCrcOffset = 44;

    /// <summary>Gets the position at which the next batch starts.</summary>
    public WalPosition End => Position with { Offset = Position.Offset + Size };

    /// <summary>Gets the size of the batch in bytes, including padding.</summary>
    public int Size => (int)WalFormat.RoundUp(HeaderBytes + DataBytes);

    public static int SizeOf(int shards, int records) => FixedSize + (shards * ShardRow.Size) + (records * BatchRecord.Size);

    /// <summary>Returns the initial value of the data checksum, which is seeded with the batch's position.</summary>
    public static uint StartDataCrc(WalPosition position)
    {
        Span<byte> seed = stackalloc byte[12];
        BinaryPrimitives.WriteInt64LittleEndian(seed, position.Segment);
        BinaryPrimitives.WriteInt32LittleEndian(seed[8..], position.Offset);
        return Crc32C.Compute(seed);
    }

    /// <summary>
    /// Writes the fixed-size start of the batch header, including the checksum. The rest of the header (each shard's state and
    /// the batch's records) must already be in the buffer, because the checksum covers it.
    /// </summary>
    public static void Seal(
        Span<byte> header,
        WalPosition position,
        WalPosition syncedTo,
        int shards,
        int records,
        int dataBytes,
        uint dataCrc
    )
    {
        header[..FixedSize].Clear();
        BinaryPrimitives.WriteUInt32LittleEndian(header, Magic);
        BinaryPrimitives.WriteUInt16LittleEndian(header[4..], checked((ushort)shards));
        BinaryPrimitives.WriteUInt16LittleEndian(header[6..], checked((ushort)records));
        BinaryPrimitives.WriteInt64LittleEndian(header[8..], position.Segment);
        BinaryPrimitives.WriteInt32LittleEndian(header[16..], position.Offset);
        BinaryPrimitives.WriteInt32LittleEndian(header[20..], dataBytes);
        BinaryPrimitives.WriteInt64LittleEndian(header[24..], syncedTo.Segment);
        BinaryPrimitives.WriteInt32LittleEndian(header[32..], syncedTo.Offset);
        BinaryPrimitives.WriteUInt32LittleEndian(header[DataCrcOffset..], dataCrc);
        BinaryPrimitives.WriteUInt32LittleEndian(header[HeaderCrcOffset..], HeaderCrc(header));
    }

    /// <summary>
    /// Returns the size of the batch header at the beginning of <c>start</c>, or 0 if those bytes cannot be a header at this log
    /// position. Inspects only the header's fixed-size part.
    /// </summary>
    public static int PeekSize(ReadOnlySpan<byte> start, WalPosition position, long segmentBytes)
    {
        if (start.Length < FixedSize || BinaryPrimitives.ReadUInt32LittleEndian(start) != Magic)
            return 0;
        if (BinaryPrimitives.ReadInt64LittleEndian(start[8..]) != position.Segment)
            return 0;
        if (BinaryPrimitives.ReadInt32LittleEndian(start[16..]) != position.Offset)
            return 0;
        int data = BinaryPrimitives.ReadInt32LittleEndian(start[20..]);
        int size = SizeOf(
            BinaryPrimitives.ReadUInt16LittleEndian(start[4..]),
            BinaryPrimitives.ReadUInt16LittleEndian(start[6..])
        );
        size += BinaryPrimitives.ReadUInt16LittleEndian(start[ExtensionBytesOffset..]);
        return data >= 0 && position.Offset + (long)size + data <= segmentBytes ? size : 0;
    }

    /// <summary>
    /// Parses a complete header of <see cref="PeekSize"/> bytes. Returns null if a checksum or field is invalid.
    /// </summary>
    public static BatchHeader? TryRead(ReadOnlySpan<byte> header, WalPosition position)
    {
        if (BinaryPrimitives.ReadUInt32LittleEndian(header[HeaderCrcOffset..]) != HeaderCrc(header))
            return null;
        var rows = new (ShardId Shard, ShardRow Row)[BinaryPrimitives.ReadUInt16LittleEndian(header[4..])];
        var records = new BatchRecord[BinaryPrimitives.ReadUInt16LittleEndian(header[6..])];
        int dataBytes = BinaryPrimitives.ReadInt32LittleEndian(header[20..]);
        int at = FixedSize;
        for (int index = 0; index < rows.Length; index++, at += ShardRow.Size)
        {
            ShardRow row = ShardRow.Read(header[at..], out ShardId shard);
            rows[index] = (shard, row);
        }

        long recordBytes = 0;
        for (int index = 0; index < records.Length; index++, at += BatchRecord.Size)
        {
            if (!BatchRecord.TryRead(header[at..], out records[index]))
                return null;
            recordBytes += records[index].Bytes;
        }

        if (recordBytes != dataBytes)
            return null;
        var syncedTo = new WalPosition(
            BinaryPrimitives.ReadInt64LittleEndian(header[24..]),
            BinaryPrimitives.ReadInt32LittleEndian(header[32..])
        );
        uint dataCrc = BinaryPrimitives.ReadUInt32LittleEndian(header[DataCrcOffset..]);
        return new BatchHeader(position, syncedTo, rows, records, header.Length, dataBytes, dataCrc);
    }

    private static uint HeaderCrc(ReadOnlySpan<byte> header) =>
        Crc32C.Append(Crc32C.Compute(header[..HeaderCrcOffset]), header[FixedSize..]);
}
