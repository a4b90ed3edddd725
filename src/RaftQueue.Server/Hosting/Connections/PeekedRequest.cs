using System.Globalization;
using System.Text;

namespace RaftQueue.Server.Hosting;

/// <summary>The few parts of an HTTP/1 request that an <see cref="EarlyRejection"/> needs.</summary>
internal ref struct PeekedRequest
{
    private const int MaxHeadBytes = 8 * 1024;

    private int? _contentLength;

    public string Method { get; private set; }

    public string Path { get; private set; }

    public string? Authorization { get; private set; }

    public string? SqsTarget { get; private set; }

    public bool IsKeepAlive { get; private set; }

    /// <summary>The part of the body that has arrived.</summary>
    public ReadOnlySpan<byte> Body { get; private set; }

    public readonly int BodyBytes => _contentLength ?? 0;

    /// <summary>
    /// Succeeds only if the bytes begin exactly one request whose length is unambiguous, so that no part of a body can be
    /// mistaken for the next request.
    /// </summary>
    public static bool TryParse(ReadOnlySpan<byte> bytes, out PeekedRequest request)
    {
        request = default;
        int headBytes = bytes.IndexOf("\r\n\r\n"u8);
        if (headBytes is < 0 or > MaxHeadBytes)
            return false;
        foreach (Range range in bytes[..headBytes].Split("\r\n"u8))
        {
            ReadOnlySpan<byte> line = bytes[range];
            if (
                line.ContainsAny("\r\n"u8)
                || !(range.Start.Value == 0 ? request.TryReadTarget(line) : request.TryReadHeader(line))
            )
                return false;
        }

        request.Body = bytes[(headBytes + 4)..];
        return request.Body.Length <= request.BodyBytes;
    }

    private bool TryReadTarget(scoped ReadOnlySpan<byte> line)
    {
        int space = line.IndexOf(" /"u8);
        IsKeepAlive = line.EndsWith(" HTTP/1.1"u8);
        if (space < 0 || !(IsKeepAlive || line.EndsWith(" HTTP/1.0"u8)))
            return false;
        ReadOnlySpan<byte> target = line[(space + 1)..];
        Method = Encoding.Latin1.GetString(line[..space]);
        Path = Encoding.Latin1.GetString(target[..target.IndexOfAny(" ?"u8)]);
        return true;
    }

    private bool TryReadHeader(scoped ReadOnlySpan<byte> line)
    {
        int colon = line.IndexOf((byte)':');
        if (colon < 0 || line[..colon].ContainsAnyExceptInRange((byte)'!', (byte)'~'))
            return false;
        ReadOnlySpan<byte> name = line[..colon];
        ReadOnlySpan<byte> value = line[(colon + 1)..].Trim((byte)' ');
        if (Ascii.EqualsIgnoreCase(name, "Content-Length"u8))
        {
            if (
                _contentLength is not null
                || !int.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out int length)
            )
                return false;
            _contentLength = length;
        }

        if (Ascii.EqualsIgnoreCase(name, "Authorization"u8))
            Authorization = Encoding.Latin1.GetString(value);
        else if (Ascii.EqualsIgnoreCase(name, "X-Amz-Target"u8))
            SqsTarget = Encoding.Latin1.GetString(value);
        else if (Ascii.EqualsIgnoreCase(name, "Connection"u8))
            IsKeepAlive &= Ascii.EqualsIgnoreCase(value, "keep-alive"u8);
        return !Ascii.EqualsIgnoreCase(name, "Transfer-Encoding"u8) && !Ascii.EqualsIgnoreCase(name, "Expect"u8);
    }
}
