using System.Buffers.Binary;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// What stands in front of each part of a backup, 16 bytes, little endian: magic u32, kind u8, 0, shard u16, bytes of the part i32, CRC-32C u32 of the
/// 12 bytes before and of the part.
/// </summary>
internal readonly record struct BackupBlock(BackupBlock.Kinds Kind, ShardId Shard, int Length)
{
    public const int HeadBytes = 16;

    /// <summary>No part is longer.</summary>
    public const int MaxBytes = 1 << 20;

    /// <summary>In front of each page and node: its level i32 and number u32, as in <see cref="PageName"/>.</summary>
    public const int PlaceBytes = 8;

    private const uint Magic = 0x4B42_5152; // "RQBK"
    private const int CrcOffset = 12;

    internal enum Kinds : byte
    {
        /// <summary>The first: <c>[ format, clusterId, shards ]</c>.</summary>
        Head = 1,

        /// <summary>Pages and table nodes of a shard, each behind its place. Of several for one place the last counts.</summary>
        Pages = 2,

        /// <summary>One for each shard, in order, after all pages: its <see cref="CheckpointInfoCodec"/> record.</summary>
        Checkpoint = 3,

        /// <summary>The last of all, empty.</summary>
        End = 4,
    }

    /// <summary>Writes the head in front of a part that stands in its place.</summary>
    public void Seal(Span<byte> block)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(block, Magic);
        block[4] = (byte)Kind;
        block[5] = 0;
        BinaryPrimitives.WriteUInt16LittleEndian(block[6..], Shard.Value);
        BinaryPrimitives.WriteInt32LittleEndian(block[8..], Length);
        BinaryPrimitives.WriteUInt32LittleEndian(block[CrcOffset..], Checksum(block));
    }

    /// <summary>False when it is not the beginning of a part.</summary>
    public static bool TryRead(ReadOnlySpan<byte> head, out BackupBlock block)
    {
        block = new BackupBlock(
            (Kinds)head[4], new ShardId(BinaryPrimitives.ReadUInt16LittleEndian(head[6..])), BinaryPrimitives.ReadInt32LittleEndian(head[8..]));
        return BinaryPrimitives.ReadUInt32LittleEndian(head) == Magic && block.Length is >= 0 and <= MaxBytes;
    }

    /// <summary>Whether head and part are as they were written.</summary>
    public bool IsWhole(ReadOnlySpan<byte> block) => BinaryPrimitives.ReadUInt32LittleEndian(block[CrcOffset..]) == Checksum(block);

    private uint Checksum(ReadOnlySpan<byte> block) => Crc32C.Append(Crc32C.Compute(block[..CrcOffset]), block.Slice(HeadBytes, Length));
}
