using System.Buffers.Binary;
using RaftQueue.Primitives;

namespace RaftQueue.Transport;

/// <summary>
/// Reassembles fragmented messages. Each connection has one instance per priority lane (bulk and urgent), because their fragments
/// interleave. The first fragment starts with the total message length (u32, little-endian, at most
/// <see cref="FrameHeader.MaxMessageBytes"/>), so that the array is allocated only once. Not thread-safe.
/// </summary>
public sealed class MessageJoiner
{
    /// <summary>The size of the length prefix in the first fragment.</summary>
    public const int LengthPrefix = sizeof(uint);

    /// <summary>
    /// The number of bytes left free in the array before a reassembled message. A log entry header fits there, so that a large
    /// command can become a log entry without being copied.
    /// </summary>
    public const int Headroom = EntryHeader.Size;

    private byte[]? _message;
    private int _filled;
    private FrameKind _kind;
    private ShardId _shard;

    /// <summary>
    /// Adds one frame. Returns false if the fragments are inconsistent, in which case the connection must be closed.
    /// <paramref name="message"/> is null while fragments are missing, and is <paramref name="payload"/> itself if
    /// <see cref="IsUnfragmented"/> is true.
    /// </summary>
    public bool TryAdd(in FrameHeader header, byte[] payload, out ReadOnlyMemory<byte>? message)
    {
        message = null;
        bool more = (header.Flags & FrameFlags.MoreFollows) != FrameFlags.None;
        if ((header.Flags & FrameFlags.Continues) != FrameFlags.None)
            return TryContinue(header, payload, more, out message);
        if (_message is not null)
            return false;
        if (more)
            return TryStart(header, payload);
        message = payload;
        return true;
    }

    /// <summary>Returns whether the frame is a complete message rather than a fragment.</summary>
    public static bool IsUnfragmented(in FrameHeader header) =>
        (header.Flags & (FrameFlags.MoreFollows | FrameFlags.Continues)) == FrameFlags.None;

    private bool TryStart(in FrameHeader header, byte[] payload)
    {
        if (payload.Length <= LengthPrefix)
            return false;
        uint length = BinaryPrimitives.ReadUInt32LittleEndian(payload);
        int first = payload.Length - LengthPrefix;
        if (length > FrameHeader.MaxMessageBytes || length <= first)
            return false;
        _message = GC.AllocateUninitializedArray<byte>(Headroom + (int)length);
        payload.AsSpan(LengthPrefix).CopyTo(_message.AsSpan(Headroom));
        _filled = Headroom + first;
        _kind = header.Kind;
        _shard = header.Shard;
        return true;
    }

    private bool TryContinue(in FrameHeader header, byte[] payload, bool more, out ReadOnlyMemory<byte>? message)
    {
        message = null;
        if (_message is null || header.Kind != _kind || header.Shard != _shard)
            return false;
        if (payload.Length == 0 || payload.Length > _message.Length - _filled)
            return false;
        payload.CopyTo(_message.AsSpan(_filled));
        _filled += payload.Length;
        if (more != _filled < _message.Length)
            return false;
        if (more)
            return true;
        message = _message.AsMemory(Headroom);
        _message = null;
        return true;
    }
}
