using System.Buffers.Binary;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// The 16-byte little-endian header of each block of a backup: magic u32, kind u8, 0, shard u16, payload length i32, and a
/// CRC-32C u32 of the preceding 12 bytes and the payload.
/// </summary>
internal readonly record struct BackupBlock(BackupBlock.Kinds Kind, ShardId Shard, int Length)
{
    public const int HeaderBytes = 16;

    /// <summary>The maximum payload length.</summary>
    public const int MaxBytes = 1 << 20;

    /// <summary>
    /// The size of the prefix of each page and table node: level i32 and number u32, as in <see cref="PageName"/>.
    /// </summary>
    public const int PagePrefixBytes = 8;

    private const uint Magic = 0x4B42_5152; // "RQBK"
    private const int CrcOffset = 12;

    internal enum Kinds : byte
    {
        /// <summary>The first block: <c>[ format, clusterId, shards ]</c>.</summary>
        Head = 1,

        /// <summary>
        /// A shard's state pages and the nodes of its page table, a tree of page hashes. Each is preceded by its level in the
        /// tree (0 for a page) and its number. If several have the same level and number, the last one wins.
        /// </summary>
        Pages = 2,

        /// <summary>
        /// The metadata of a shard's checkpoint, encoded by <see cref="CheckpointInfoCodec"/>. There is one such block per shard,
        /// in shard order, after all pages.
        /// </summary>
        Checkpoint = 3,

        /// <summary>The last block, which is empty.</summary>
        End = 4,
    }

    /// <summary>Writes the header into a block that already contains its payload.</summary>
    public void Seal(Span<byte> block)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(block, Magic);
        block[4] = (byte)Kind;
        block[5] = 0;
        BinaryPrimitives.WriteUInt16LittleEndian(block[6..], Shard.Value);
        BinaryPrimitives.WriteInt32LittleEndian(block[8..], Length);
        BinaryPrimitives.WriteUInt32LittleEndian(block[CrcOffset..], Checksum(block));
    }

    /// <summary>Parses a header. Returns false if the bytes are not the start of a block.</summary>
    public static bool TryRead(ReadOnlySpan<byte> header, out BackupBlock block)
    {
        block = new BackupBlock(
            (Kinds)header[4],
            new ShardId(BinaryPrimitives.ReadUInt16LittleEndian(header[6..])),
            BinaryPrimitives.ReadInt32LittleEndian(header[8..])
        );
        return BinaryPrimitives.ReadUInt32LittleEndian(header) == Magic && block.Length is >= 0 and <= MaxBytes;
    }

    public bool IsIntact(ReadOnlySpan<byte> block) =>
        BinaryPrimitives.ReadUInt32LittleEndian(block[CrcOffset..]) == Checksum(block);

    private uint Checksum(ReadOnlySpan<byte> block) =>
        Crc32C.Append(Crc32C.Compute(block[..CrcOffset]), block.Slice(HeaderBytes, Length));
}
