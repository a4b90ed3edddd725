using System.Buffers.Binary;
using System.Buffers.Text;
using System.Text;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// The permanent id of a job: its enqueue sequence, which the shard never reuses, the shard, and the slot of its record. The text
/// is 26 base32hex digits and sorts by sequence. If the slot now holds a different sequence, the job no longer exists.
/// The sequence and the slot both contain random bits (see <see cref="IdSeed"/>), so other clusters issue other ids.
/// </summary>
public readonly record struct JobId(ulong Sequence, ShardId Shard, long Slot)
{
    /// <summary>The length of the text in bytes.</summary>
    public const int TextLength = 26;

    /// <summary>The largest slot: 48 bits.</summary>
    public const long MaxSlot = (1L << 48) - 1;

    private const int UuidBytes = 16;
    private const int ShardShift = 48;
    private const int SequenceShift = 64;

    /// <summary>Writes the text into the first <see cref="TextLength"/> bytes.</summary>
    public void Format(Span<byte> destination) => Base32Hex.Write(Packed, destination[..TextLength]);

    /// <summary>
    /// Parses an id. Returns false for any text that neither <see cref="Format"/> nor <see cref="ToUuid"/> would produce.
    /// </summary>
    public static bool TryParse(ReadOnlySpan<byte> utf8, out JobId id)
    {
        id = default;
        UInt128 packed;
        if (Utf8Parser.TryParse(utf8, out Guid uuid, out int length) && length == utf8.Length)
        {
            Span<byte> bytes = stackalloc byte[UuidBytes];
            uuid.TryWriteBytes(bytes, bigEndian: true, out _);
            packed = BinaryPrimitives.ReadUInt128BigEndian(bytes);
        }
        else if (utf8.Length != TextLength || !Base32Hex.TryRead(utf8, out packed))
        {
            return false;
        }

        id = new JobId(
            (ulong)(packed >> SequenceShift),
            new ShardId((ushort)(packed >> ShardShift)),
            (long)(ulong)(packed & (UInt128)(ulong)MaxSlot)
        );
        return true;
    }

    public override string ToString()
    {
        Span<byte> text = stackalloc byte[TextLength];
        Format(text);
        return Encoding.ASCII.GetString(text);
    }

    /// <summary>Formats the id as a UUID, for clients that require one.</summary>
    public string ToUuid()
    {
        Span<byte> bytes = stackalloc byte[UuidBytes];
        BinaryPrimitives.WriteUInt128BigEndian(bytes, Packed);
        return new Guid(bytes, bigEndian: true).ToString();
    }

    private UInt128 Packed => ((UInt128)Sequence << SequenceShift) | ((UInt128)Shard.Value << ShardShift) | (UInt128)(ulong)Slot;
}
