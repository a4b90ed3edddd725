using System.Buffers;
using RaftQueue.Primitives;

namespace RaftQueue.Transport;

/// <summary>
/// Splits a byte stream into frames without doing any I/O. The owner fills <see cref="NextBuffer"/>, reports the byte count with
/// <see cref="Advance"/>, and calls <see cref="Take"/> until more data is needed. The parser holds at most one small buffer and
/// one payload, and large payloads are read directly into their own array. It never recovers from corrupt input. Not thread-safe.
/// </summary>
public sealed class FrameParser : IDisposable
{
    private const int BufferBytes = 64 * 1024;
    private readonly byte[] _headerBytes = new byte[FrameHeader.Size];
    private byte[] _buffer = ArrayPool<byte>.Shared.Rent(BufferBytes);
    private int _start;
    private int _end;
    private int _maxPayload = FrameHeader.MaxPayloadBytesBeforeHandshake;
    private FrameHeader _header;
    private byte[]? _payload;
    private byte[]? _spare;
    private int _filled;

    public enum ParseResult
    {
        /// <summary>A complete frame with a valid checksum.</summary>
        Frame,

        /// <summary>No complete frame is available yet.</summary>
        NeedsMore,

        /// <summary>
        /// The bytes are not a valid frame; see <see cref="Corruption"/>. The rest of the stream cannot be trusted.
        /// </summary>
        Corrupt,
    }

    /// <summary>Gets a description of the corruption for logging, or null if the stream is valid so far.</summary>
    public string? Corruption { get; private set; }

    /// <summary>
    /// Raises the payload limit to <see cref="FrameHeader.MaxPayloadBytes"/>. Until the handshake is complete, only small frames
    /// are accepted.
    /// </summary>
    public void CompleteHandshake() => _maxPayload = FrameHeader.MaxPayloadBytes;

    /// <summary>
    /// Returns the buffer for the next bytes of the stream. It is never empty after <see cref="Take"/> has requested more data.
    /// </summary>
    public Memory<byte> NextBuffer()
    {
        if (_payload is not null)
            return _payload.AsMemory(_filled);
        if (_start > 0)
        {
            _buffer.AsSpan(_start, _end - _start).CopyTo(_buffer);
            _end -= _start;
            _start = 0;
        }

        return _buffer.AsMemory(_end);
    }

    /// <summary>Reports that <paramref name="count"/> bytes were written to <see cref="NextBuffer"/>.</summary>
    public void Advance(int count)
    {
        if (_payload is not null)
            _filled += count;
        else
            _end += count;
        Invariant.That(
            _end <= _buffer.Length && (_payload is null || _filled <= _payload.Length),
            "a read does not exceed the buffer"
        );
    }

    /// <summary>Takes the next frame. The caller owns the <paramref name="payload"/> array.</summary>
    public ParseResult Take(out FrameHeader header, out byte[] payload)
    {
        header = default;
        payload = [];
        if (Corruption is not null)
            return ParseResult.Corrupt;
        if (_payload is null && !TryStart())
            return Corruption is null ? ParseResult.NeedsMore : ParseResult.Corrupt;
        if (_filled < _payload!.Length)
            return ParseResult.NeedsMore;
        if (!FrameHeader.IsChecksumValid(_headerBytes, _payload))
        {
            Corruption = "frame checksum mismatch";
            return ParseResult.Corrupt;
        }

        header = _header;
        payload = _payload;
        _payload = null;
        return ParseResult.Frame;
    }

    /// <summary>
    /// Gives a payload array that the caller no longer needs back to the parser. The next frame reuses it if it has the same
    /// length, as the fragments of a long message do.
    /// </summary>
    public void Recycle(byte[] payload) => _spare = payload;

    /// <summary>Returns the buffer to the pool. Idempotent.</summary>
    public void Dispose()
    {
        byte[] buffer = _buffer;
        _buffer = [];
        _start = _end = 0;
        Corruption ??= "closed";
        if (buffer.Length > 0)
            ArrayPool<byte>.Shared.Return(buffer);
    }

    private bool TryStart()
    {
        ReadOnlySpan<byte> bytes = _buffer.AsSpan(_start, _end - _start);
        if (bytes.Length < FrameHeader.Size)
            return false;
        if (!FrameHeader.TryRead(bytes, out _header))
        {
            Corruption = "invalid frame header";
            return false;
        }

        if (_header.Length > _maxPayload)
        {
            Corruption = $"a frame of {_header.Length} bytes exceeds the limit of {_maxPayload}";
            return false;
        }

        bytes[..FrameHeader.Size].CopyTo(_headerBytes);
        _filled = Math.Min(_header.Length, bytes.Length - FrameHeader.Size);
        _payload = AllocatePayload(_header.Length);
        bytes.Slice(FrameHeader.Size, _filled).CopyTo(_payload);
        _start += FrameHeader.Size + _filled;
        return true;
    }

    private byte[] AllocatePayload(int length)
    {
        byte[]? spare = _spare;
        _spare = null;
        if (spare?.Length == length)
            return spare;
        return length == 0 ? [] : GC.AllocateUninitializedArray<byte>(length);
    }
}
