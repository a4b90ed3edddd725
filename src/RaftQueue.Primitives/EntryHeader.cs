using System.Buffers.Binary;
using System.Runtime.InteropServices;

namespace RaftQueue.Primitives;

/// <summary>
/// The little-endian header of <see cref="Size"/> bytes at the start of every log entry: format u8, cluster version u8, shard
/// u16, command count u32, term i64, index i64, timestamp i64 (Unix ms), length u32 (of the commands that follow) and CRC32C u32
/// (of the preceding 36 bytes and the commands). An entry has the same bytes on disk, on the wire and when it is applied. The
/// stored layout equals the in-memory layout.
/// </summary>
/// <remarks>
/// <c>ClusterVersion</c> is the version that the entry introduces, or <see cref="ClusterVersions.None"/> in an ordinary entry. It
/// takes effect before the entry's commands, unless the state already has that version or a higher one.
/// </remarks>
[StructLayout(LayoutKind.Sequential, Pack = 1)]
public readonly record struct EntryHeader(
    byte Format,
    byte ClusterVersion,
    ShardId Shard,
    int CommandCount,
    Term Term,
    LogIndex Index,
    long TimestampMs,
    int Length
)
{
    /// <summary>The size of the header in bytes, including the checksum.</summary>
    public const int Size = 40;

    /// <summary>The entry format that this version writes.</summary>
    public const byte CurrentFormat = 1;

    /// <summary>The maximum size of an entry including its header, regardless of what a length field claims.</summary>
    public const int MaxEntryBytes = 16 * 1024 * 1024;

    private const int CrcOffset = 36;

    /// <summary>
    /// Writes the header and checksum of <paramref name="entry"/>, whose commands must already follow the first
    /// <see cref="Size"/> bytes.
    /// </summary>
    public void Seal(Span<byte> entry)
    {
        Invariant.That(entry.Length == Size + Length, "an entry's length field matches its size");
        MemoryMarshal.Write(entry, in this);
        BinaryPrimitives.WriteUInt32LittleEndian(entry[CrcOffset..], Checksum(entry));
    }

    /// <summary>
    /// Reads the header at the start of <paramref name="data"/> without verifying the checksum. Returns false if the data is too
    /// short or a field is invalid, in which case the following bytes must not be trusted.
    /// </summary>
    public static bool TryRead(ReadOnlySpan<byte> data, out EntryHeader header)
    {
        header = default;
        if (data.Length < Size)
            return false;
        var read = MemoryMarshal.Read<EntryHeader>(data);
        bool isValid =
            read is { Format: CurrentFormat, CommandCount: >= 0, Term.Value: > 0, Index.Value: > 0, Length: >= 0 }
            && read.Length <= MaxEntryBytes - Size
            && (long)read.CommandCount * CommandFrame.HeaderSize <= read.Length;
        if (!isValid)
            return false;
        header = read;
        return true;
    }

    /// <summary>Returns whether <paramref name="entry"/>, which must be exactly one entry, has a valid checksum.</summary>
    public static bool HasValidChecksum(ReadOnlySpan<byte> entry) =>
        entry.Length >= Size && BinaryPrimitives.ReadUInt32LittleEndian(entry[CrcOffset..]) == Checksum(entry);

    private static uint Checksum(ReadOnlySpan<byte> entry) => Crc32C.Append(Crc32C.Compute(entry[..CrcOffset]), entry[Size..]);
}
