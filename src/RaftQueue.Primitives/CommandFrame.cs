using System.Buffers.Binary;

namespace RaftQueue.Primitives;

/// <summary>
/// The framing of each command in a log entry. A little-endian header of <see cref="HeaderSize"/> bytes precedes the body: body
/// length u32, command type u16, reserved u16 (zero), origin incarnation u64 and request number u64. The origin is the node that
/// accepted the request and will respond to it; its request numbers never repeat. Types below <see cref="FirstJobType"/> belong
/// to the consensus layer and do not change job state.
/// </summary>
public readonly ref struct CommandFrame(ushort type, Incarnation origin, ulong requestNumber, ReadOnlySpan<byte> body)
{
    /// <summary>The size of the header in bytes.</summary>
    public const int HeaderSize = 24;

    /// <summary>
    /// A no-op without a body that starts a term (Raft thesis 6.4: a leader must commit an entry of its own term).
    /// </summary>
    public const ushort TermStartType = 1;

    /// <summary>A membership configuration, encoded by the consensus layer. It is the only command in its entry.</summary>
    public const ushort MembershipType = 2;

    /// <summary>
    /// The membership in the first entry of a cluster that was restored from a backup. Applying it ensures that the sequence
    /// numbers that the original cluster issued after the backup are not issued again.
    /// </summary>
    public const ushort RestoredMembershipType = 3;

    /// <summary>The lowest job command type. Lower types are reserved for the consensus layer.</summary>
    public const ushort FirstJobType = 16;

    public ushort Type { get; } = type;

    public Incarnation Origin { get; } = origin;

    public ulong RequestNumber { get; } = requestNumber;

    public ReadOnlySpan<byte> Body { get; } = body;

    /// <summary>The size of the frame in bytes, including its body.</summary>
    public int Size => HeaderSize + Body.Length;

    /// <summary>Writes the frame to the start of <paramref name="destination"/> and returns its size.</summary>
    public int Write(Span<byte> destination)
    {
        WriteHeader(destination, Type, Origin, RequestNumber, Body.Length);
        Body.CopyTo(destination[HeaderSize..]);
        return Size;
    }

    /// <summary>Writes only the header, for a body that is already in place.</summary>
    public static void WriteHeader(Span<byte> destination, ushort type, Incarnation origin, ulong requestNumber, int bodyLength)
    {
        BinaryPrimitives.WriteInt32LittleEndian(destination, bodyLength);
        BinaryPrimitives.WriteUInt16LittleEndian(destination[4..], type);
        BinaryPrimitives.WriteUInt16LittleEndian(destination[6..], 0);
        BinaryPrimitives.WriteUInt64LittleEndian(destination[8..], origin.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(destination[16..], requestNumber);
    }

    /// <summary>
    /// Reads one frame from the start of <paramref name="commands"/> and advances the span past it. Returns false at the end of
    /// the span, or for a malformed frame, in which case the span is not empty.
    /// </summary>
    public static bool TryTake(ref ReadOnlySpan<byte> commands, out CommandFrame frame)
    {
        frame = default;
        if (commands.Length < HeaderSize)
            return false;
        int length = BinaryPrimitives.ReadInt32LittleEndian(commands);
        if (length < 0 || length > commands.Length - HeaderSize)
            return false;
        frame = new CommandFrame(
            BinaryPrimitives.ReadUInt16LittleEndian(commands[4..]),
            new Incarnation(BinaryPrimitives.ReadUInt64LittleEndian(commands[8..])),
            BinaryPrimitives.ReadUInt64LittleEndian(commands[16..]),
            commands.Slice(HeaderSize, length)
        );
        commands = commands[(HeaderSize + length)..];
        return true;
    }
}
