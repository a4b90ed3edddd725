namespace RaftQueue.Transport;

/// <summary>
/// An immutable message that is longer than a frame. It is split into fragments only as they are sent, so that it is not copied
/// in memory for every peer. <paramref name="start"/> holds the length prefix (see <see cref="MessageJoiner"/>) and the first
/// bytes of the message, and <paramref name="rest"/> holds the remainder. Not thread-safe.
/// </summary>
internal sealed class LongMessage(FrameHeader header, byte[] start, ReadOnlyMemory<byte> rest)
{
    private int _written;

    /// <summary>Gets whether all fragments have been written.</summary>
    public bool IsComplete => _written == start.Length + rest.Length;

    /// <summary>Writes the next fragment into <paramref name="chunk"/>, which must be empty.</summary>
    public void WriteNextFragment(SendChunk chunk)
    {
        int size = Math.Min(start.Length + rest.Length - _written, FrameHeader.MaxPayloadBytes);
        Span<byte> frame = chunk.Append(FrameHeader.Size + size);
        Span<byte> payload = frame[FrameHeader.Size..];
        FrameFlags flags = header.Flags | (_written > 0 ? FrameFlags.Continues : FrameFlags.None);
        if (_written < start.Length)
        {
            ReadOnlySpan<byte> first = start.AsSpan(_written, Math.Min(size, start.Length - _written));
            first.CopyTo(payload);
            payload = payload[first.Length..];
            _written += first.Length;
        }

        if (!payload.IsEmpty)
        {
            rest.Span.Slice(_written - start.Length, payload.Length).CopyTo(payload);
            _written += payload.Length;
        }

        if (!IsComplete)
            flags |= FrameFlags.MoreFollows;
        (header with { Flags = flags, Length = size }).Seal(frame);
    }
}
