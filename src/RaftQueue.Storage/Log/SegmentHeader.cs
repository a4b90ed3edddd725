using System.Buffers.Binary;
using System.Runtime.InteropServices;
using RaftQueue.Primitives;

namespace RaftQueue.Storage;

/// <summary>
/// The first 4 KiB of a segment: magic u64, sequence i64, segment bytes i64, previous segment i64, end of the log in that segment
/// i32, 24 reserved bytes, and a CRC32C u32 of all preceding bytes. The fields have the same layout as in memory. These links
/// chain the segments into a log, so a segment's exact end is known as soon as it has a successor, and any data after that end is
/// not part of the log.
/// </summary>
[StructLayout(LayoutKind.Sequential, Pack = 1)]
internal readonly record struct SegmentHeader(long Sequence, long SegmentBytes, WalPosition Previous)
{
    /// <summary>The space reserved for the header. The first batch starts at this offset.</summary>
    public const int Size = WalFormat.BlockBytes;

    private const ulong Magic = 0x3130_4745_5351_5252; // "RRQSEG01", of which the last two bytes are the format
    private const int CrcOffset = 60;

    public static string FileName(long sequence) => $"{sequence:D12}{WalFormat.SegmentSuffix}";

    /// <summary>Returns the sequence number in a file name, or null if the file is not a segment.</summary>
    public static long? SequenceOf(string name) =>
        WalFormat.NumberIn(name, WalFormat.SegmentSuffix) is > 0 and var sequence ? sequence : null;

    public byte[] Encode()
    {
        byte[] block = new byte[Size];
        BinaryPrimitives.WriteUInt64LittleEndian(block, Magic);
        MemoryMarshal.Write(block.AsSpan(8), in this);
        BinaryPrimitives.WriteUInt32LittleEndian(block.AsSpan(CrcOffset), Crc32C.Compute(block.AsSpan(0, CrcOffset)));
        return block;
    }

    public static bool TryRead(ReadOnlySpan<byte> block, out SegmentHeader header)
    {
        header = default;
        if (block.Length < CrcOffset + sizeof(uint))
            return false;
        if (!block.StartsWith("RRQSEG"u8))
            return false;
        if (BinaryPrimitives.ReadUInt32LittleEndian(block[CrcOffset..]) != Crc32C.Compute(block[..CrcOffset]))
            return false;
        if (BinaryPrimitives.ReadUInt64LittleEndian(block) != Magic)
            throw new UnsupportedFormatException("a segment of the log");
        header = MemoryMarshal.Read<SegmentHeader>(block[8..]);
        return true;
    }
}
