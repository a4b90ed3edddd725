namespace RaftQueue.Transport;

/// <summary>
/// An immutable message that is longer than a frame. It is split into fragments only as they are sent, so that it is not copied
/// in memory for every peer. <paramref name="start"/> holds the length prefix (see <see cref="MessageJoiner"/>) and the first
/// bytes of the message, and <paramref name="rest"/> holds the remainder. Not thread-safe.
/// </summary>
internal sealed class LongMessage(FrameHeader header, byte[] start, ReadOnlyMemory<byte> rest)
{
    private int _cut;

    /// <summary>Gets whether all fragments have been written.</summary>
    public bool IsAllCut => _cut == start.Length + rest.Length;

    /// <summary>Writes the next fragment into <paramref name="chunk"/>, which must be empty.</summary>
    public void CutInto(SendChunk chunk)
    {
        int size = Math.Min(start.Length + rest.Length - _cut, FrameHeader.MaxPayloadBytes);
        Span<byte> frame = chunk.Append(FrameHeader.Size + size);
        Span<byte> payload = frame[FrameHeader.Size..];
        FrameFlags flags = header.Flags | (_cut > 0 ? FrameFlags.Continues : FrameFlags.None);
        if (_cut < start.Length)
        {
            ReadOnlySpan<byte> first = start.AsSpan(_cut, Math.Min(size, start.Length - _cut));
            first.CopyTo(payload);
            payload = payload[first.Length..];
            _cut += first.Length;
        }

        if (!payload.IsEmpty)
        {
            rest.Span.Slice(_cut - start.Length, payload.Length).CopyTo(payload);
            _cut += payload.Length;
        }

        if (!IsAllCut) flags |= FrameFlags.MoreFollows;
        (header with { Flags = flags, Length = size }).Seal(frame);
    }
}
