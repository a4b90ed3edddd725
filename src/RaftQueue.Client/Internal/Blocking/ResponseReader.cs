using System.Buffers;
using System.Globalization;
using System.Text;

namespace RaftQueue.Client;

/// <summary>
/// Reads the HTTP/1.x responses (RFC 9112) of one connection on the calling thread. Requests must not be pipelined, use HEAD or
/// offer compression. Memory grows with the bytes that arrive, never with a declared length. Not thread-safe.
/// </summary>
internal sealed class ResponseReader(Stream source, int maxResponseBytes = 1 << 30)
{
    /// <summary>The limit for all heads of a response together, and for the lines between its chunks or after them.</summary>
    private const int MaxHeadBytes = 64 * 1024;
    private const int MinBufferBytes = 16 * 1024;

    // The buffer holds the head and the decoded body up to _kept, and the unparsed input from _next to _received.
    private byte[] _buffer = [];
    private Range _head;
    private int _kept;
    private int _next;
    private int _received;
    private int _lineBytesLeft;

    /// <summary>The status line and the headers of the last response. They are valid until the next read.</summary>
    public ReadOnlySpan<byte> Head => _buffer.AsSpan(_head);

    /// <summary>The body of the last response. It is valid until the next read.</summary>
    public ArraySegment<byte> Body => new(_buffer, _head.End.Value, _kept - _head.End.Value);

    /// <summary>Whether the connection can carry another request.</summary>
    public bool IsReusable { get; private set; } = true;

    /// <summary>Reads the next final response, and returns its status.</summary>
    /// <exception cref="HttpIOException">The response is truncated, malformed or too large.</exception>
    public int Read()
    {
        (_kept, _next, _received, _lineBytesLeft, IsReusable) = (0, 0, 0, MaxHeadBytes, false);
        (int status, int? length, bool isChunked, bool closes) = ReadHead();
        while (status < 200)
            (status, length, isChunked, closes) = ReadHead();
        if (status is 204 or 304)
            (length, isChunked) = (0, false);

        if (isChunked)
            ReadChunks();
        else if (!TryKeep(length ?? int.MaxValue) && length is not null)
            throw Truncated();

        // Surplus bytes would be mistaken for the response to the next request.
        IsReusable = !closes && (isChunked || length is not null) && _next == _received;
        return status;
    }

    /// <summary>Returns the body, and transfers its array, which is from <see cref="ArrayPool{T}.Shared"/>.</summary>
    public ArraySegment<byte> TakeBody()
    {
        ArraySegment<byte> body = Body;
        _buffer = [];
        return body;
    }

    private (int Status, int? Length, bool IsChunked, bool Closes) ReadHead()
    {
        int start = _next;
        ReadOnlySpan<byte> line = ReadLine(keep: true);
        if (!line.StartsWith("HTTP/1."u8) || line.Length < 12 || line[8] != ' ' || (line.Length > 12 && line[12] != ' '))
            throw Invalid("is not HTTP/1.x");
        (int status, int? length, bool isChunked, bool closes) = (ParseNumber(line[9..12]), null, false, line[7] != '1');
        if (status is < 100 or 101)
            throw Invalid("has an invalid status");

        (bool isLength, bool isEncoding, bool isConnection) = (false, false, false);
        while (!(line = ReadLine(keep: true)).IsEmpty)
        {
            // An indented line continues the previous header.
            if (line[0] is not ((byte)' ' or (byte)'\t'))
            {
                int colon = line.IndexOf((byte)':');
                ReadOnlySpan<byte> name = colon > 0 ? Trim(line[..colon]) : throw Invalid("has a header without a name");
                isLength = Ascii.EqualsIgnoreCase(name, "Content-Length"u8);
                isEncoding = Ascii.EqualsIgnoreCase(name, "Transfer-Encoding"u8);
                isConnection = Ascii.EqualsIgnoreCase(name, "Connection"u8);
                line = line[(colon + 1)..];
            }

            if (!isLength && !isEncoding && !isConnection)
                continue;
            foreach (Range range in line.Split((byte)','))
            {
                if (Trim(line[range]) is not { IsEmpty: false } item)
                    continue;
                if (isConnection)
                    closes |= Ascii.EqualsIgnoreCase(item, "close"u8);
                else if (isLength)
                    length =
                        ParseNumber(item) is var value && value == (length ?? value) ? value : throw Invalid("has two lengths");
                else if (Ascii.EqualsIgnoreCase(item, "chunked"u8))
                    isChunked = true;
                else if (!Ascii.EqualsIgnoreCase(item, "identity"u8))
                    throw Invalid("has an unsupported Transfer-Encoding");
            }
        }

        _head = start.._kept;
        return (status, length, isChunked, closes);
    }

    private void ReadChunks()
    {
        while (true)
        {
            _lineBytesLeft = MaxHeadBytes;
            ReadOnlySpan<byte> line = ReadLine(keep: false);
            int extension = line.IndexOf((byte)';');
            int size = ParseNumber(Trim(extension < 0 ? line : line[..extension]), NumberStyles.AllowHexSpecifier);
            if (size == 0)
                break;
            if (!TryKeep(size))
                throw Truncated();
            if (!ReadLine(keep: false).IsEmpty)
                throw Invalid("has a chunk that exceeds its size");
        }

        // No trailer affects the client.
        while (!ReadLine(keep: false).IsEmpty) { }
    }

    /// <summary>Returns a line without its CR LF or LF. It is valid until more input is received.</summary>
    private ReadOnlySpan<byte> ReadLine(bool keep)
    {
        int length;
        while ((length = _buffer.AsSpan(_next, Math.Min(_received - _next, _lineBytesLeft)).IndexOf((byte)'\n')) < 0)
        {
            if (_received - _next >= _lineBytesLeft)
                throw Invalid("has too many bytes of headers");
            if (!TryReceive())
                throw Truncated();
        }

        ReadOnlySpan<byte> line = _buffer.AsSpan(_next, length);
        _next += length + 1;
        _lineBytesLeft -= length + 1;
        if (keep)
            _kept = _next;
        return line is [.., (byte)'\r'] ? line[..^1] : line;
    }

    /// <summary>Appends input to the body. Returns false if the connection ends first.</summary>
    private bool TryKeep(int bytes)
    {
        while (bytes > 0 && (_next < _received || TryReceive()))
        {
            int count = Math.Min(bytes, _received - _next);
            if (_kept != _next)
                _buffer.AsSpan(_next, count).CopyTo(_buffer.AsSpan(_kept));
            (_kept, _next, bytes) = (_kept + count, _next + count, bytes - count);
        }

        return bytes == 0;
    }

    private bool TryReceive()
    {
        _buffer.AsSpan(_next.._received).CopyTo(_buffer.AsSpan(_kept));
        (_next, _received) = (_kept, _kept + _received - _next);
        if (_received >= maxResponseBytes)
            throw Invalid("is too large");
        if (_received == _buffer.Length)
        {
            byte[] larger = ArrayPool<byte>.Shared.Rent(Math.Max(MinBufferBytes, 2 * _received));
            _buffer.CopyTo(larger, 0);
            ArrayPool<byte>.Shared.Return(_buffer);
            _buffer = larger;
        }

        int count = source.Read(_buffer.AsSpan(_received));
        _received += count;
        return count > 0;
    }

    private static ReadOnlySpan<byte> Trim(ReadOnlySpan<byte> text) => text[Ascii.Trim(text)];

    // TryParse ignores trailing NUL characters, and reads large hexadecimal numbers as negative.
    private static int ParseNumber(ReadOnlySpan<byte> text, NumberStyles style = NumberStyles.None) =>
        int.TryParse(text, style, CultureInfo.InvariantCulture, out int number) && number >= 0 && text[^1] != 0
            ? number
            : throw Invalid("has an invalid status or length");

    private static HttpIOException Invalid(string problem) => new(HttpRequestError.InvalidResponse, $"The response {problem}.");

    private static HttpIOException Truncated() => new(HttpRequestError.ResponseEnded, "The response ended prematurely.");
}
