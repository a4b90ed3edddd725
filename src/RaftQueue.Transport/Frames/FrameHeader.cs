using System.Buffers.Binary;
using RaftQueue.Primitives;

namespace RaftQueue.Transport;

/// <summary>
/// The header of every frame. It is <see cref="Size"/> bytes, little-endian: magic and format u16, kind u8, flags u8, shard u16,
/// reserved u16 (zero), payload length u32, sender incarnation u64, target incarnation u64, and a CRC32C u32 of the preceding 28
/// bytes and the payload. Readers ignore the reserved field and unknown flags.
/// </summary>
public readonly record struct FrameHeader(
    FrameKind Kind,
    FrameFlags Flags,
    ShardId Shard,
    int Length,
    Incarnation Sender,
    Incarnation Target
)
{
    public const int Size = 32;

    /// <summary>The maximum size of a frame, including the header.</summary>
    public const int MaxFrameBytes = 256 * 1024;

    /// <summary>The maximum size of one frame's payload.</summary>
    public const int MaxPayloadBytes = MaxFrameBytes - Size;

    /// <summary>The maximum payload size until the handshake is complete.</summary>
    public const int MaxPayloadBytesBeforeHandshake = 16 * 1024;

    /// <summary>The maximum size of a reassembled message: one entry of the maximum size plus its envelope.</summary>
    public const int MaxMessageBytes = EntryHeader.MaxEntryBytes + (64 * 1024);

    private const ushort Magic = 0x5172; // The bytes "rQ". A new frame format must use a new value.
    private const int CrcOffset = 28;
    private static readonly FrameKind[] Kinds = Enum.GetValues<FrameKind>(); // Enum.IsDefined is slow in native code

    /// <summary>Gets whether this release defines <see cref="Kind"/>.</summary>
    public bool HasKnownKind => Array.IndexOf(Kinds, Kind) >= 0;

    /// <summary>
    /// Writes this header and its checksum to the start of <paramref name="frame"/>. The payload of <see cref="Length"/> bytes
    /// must already follow the first <see cref="Size"/> bytes.
    /// </summary>
    public void Seal(Span<byte> frame)
    {
        Invariant.That(frame.Length == Size + Length && Length <= MaxPayloadBytes, "a frame's length field matches its size");
        BinaryPrimitives.WriteUInt16LittleEndian(frame, Magic);
        frame[2] = (byte)Kind;
        frame[3] = (byte)Flags;
        BinaryPrimitives.WriteUInt16LittleEndian(frame[4..], Shard.Value);
        BinaryPrimitives.WriteUInt16LittleEndian(frame[6..], 0);
        BinaryPrimitives.WriteInt32LittleEndian(frame[8..], Length);
        BinaryPrimitives.WriteUInt64LittleEndian(frame[12..], Sender.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(frame[20..], Target.Value);
        BinaryPrimitives.WriteUInt32LittleEndian(frame[CrcOffset..], Checksum(frame, frame[Size..]));
    }

    /// <summary>
    /// Parses the header at the start of <paramref name="data"/> without verifying the checksum. Returns false if there are too
    /// few bytes, the magic is wrong or the length exceeds <see cref="MaxPayloadBytes"/>. Any kind and any flags are accepted.
    /// </summary>
    public static bool TryRead(ReadOnlySpan<byte> data, out FrameHeader header)
    {
        header = default;
        if (data.Length < Size || BinaryPrimitives.ReadUInt16LittleEndian(data) != Magic)
            return false;
        uint length = BinaryPrimitives.ReadUInt32LittleEndian(data[8..]);
        if (length > MaxPayloadBytes)
            return false;
        header = new FrameHeader(
            (FrameKind)data[2],
            (FrameFlags)data[3],
            new ShardId(BinaryPrimitives.ReadUInt16LittleEndian(data[4..])),
            (int)length,
            new Incarnation(BinaryPrimitives.ReadUInt64LittleEndian(data[12..])),
            new Incarnation(BinaryPrimitives.ReadUInt64LittleEndian(data[20..]))
        );
        return true;
    }

    /// <summary>
    /// Returns whether the checksum in <paramref name="header"/> matches the header and <paramref name="payload"/>.
    /// </summary>
    public static bool IsChecksumValid(ReadOnlySpan<byte> header, ReadOnlySpan<byte> payload) =>
        BinaryPrimitives.ReadUInt32LittleEndian(header[CrcOffset..]) == Checksum(header, payload);

    private static uint Checksum(ReadOnlySpan<byte> header, ReadOnlySpan<byte> payload) =>
        Crc32C.Append(Crc32C.Compute(header[..CrcOffset]), payload);
}
