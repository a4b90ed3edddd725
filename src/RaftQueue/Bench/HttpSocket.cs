using System.Globalization;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace RaftQueue.Bench;

/// <summary>
/// A keep-alive connection that sends prebuilt requests and reads the responses. It implements only the subset of HTTP/1.1 that
/// RaftQueue uses, with blocking calls, so that generating load costs little compared with what is measured. Not thread-safe.
/// </summary>
internal sealed class HttpSocket : IDisposable
{
    private static ReadOnlySpan<byte> LengthHeader => "\r\nContent-Length: "u8;

    private readonly Stream _stream;
    private byte[] _buffer = new byte[64 * 1024];
    private int _received;
    private int _headLength;
    private int _bodyStart;
    private int _bodyLength;

    /// <summary>Connects to a server.</summary>
    /// <param name="server">The server's HTTP or HTTPS address.</param>
    /// <param name="timeout">The timeout for each connect, send and receive.</param>
    /// <param name="trust">The trust policy for HTTPS, or null to use the system's trust store.</param>
    /// <exception cref="SocketException">The server is unreachable.</exception>
    /// <exception cref="IOException">The server's certificate is not trusted, or it does not use TLS.</exception>
    public HttpSocket(Uri server, TimeSpan timeout, X509ChainPolicy? trust = null)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp)
        {
            NoDelay = true,
            SendTimeout = (int)timeout.TotalMilliseconds,
            ReceiveTimeout = (int)timeout.TotalMilliseconds,
        };
        try
        {
            socket.Connect(server.Host, server.Port);
            _stream = new NetworkStream(socket, ownsSocket: true);
            if (server.Scheme == "https")
                _stream = Secure(_stream, server.Host, trust);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Gets the body of the last response. It is valid until the next request.</summary>
    public ReadOnlySpan<byte> Body => _buffer.AsSpan(_bodyStart, _bodyLength);

    /// <summary>
    /// Gets the status line and headers of the last response, each line ending in CR LF. They are valid until the next request.
    /// </summary>
    public ReadOnlySpan<byte> Head => _buffer.AsSpan(0, _headLength);

    /// <summary>Encodes a request, which can be sent on any connection to the server.</summary>
    public static byte[] Request(
        Uri server,
        string method,
        string path,
        string? token,
        ReadOnlySpan<byte> body,
        string? idempotencyKey = null,
        string? traceParent = null
    )
    {
        string head =
            $"{method} {path} HTTP/1.1\r\nHost: {server.Authority}\r\n"
            + (token is null ? "" : $"Authorization: Bearer {token}\r\n")
            + (idempotencyKey is null ? "" : $"Idempotency-Key: {idempotencyKey}\r\n")
            + (traceParent is null ? "" : $"traceparent: {traceParent}\r\n")
            + (
                body.IsEmpty
                    ? "\r\n"
                    : string.Create(
                        CultureInfo.InvariantCulture,
                        $"Content-Type: application/json\r\nContent-Length: {body.Length}\r\n\r\n"
                    )
            );
        return [.. Encoding.ASCII.GetBytes(head), .. body];
    }

    /// <summary>Sends a request, waits for the response, and returns its status code.</summary>
    /// <exception cref="IOException">
    /// The connection broke, timed out, or returned a response that this client cannot parse. The outcome is unknown.
    /// </exception>
    public int Exchange(ReadOnlySpan<byte> request)
    {
        _stream.Write(request);
        _received = 0;
        int headLength;
        while ((headLength = _buffer.AsSpan(0, _received).IndexOf("\r\n\r\n"u8)) < 0)
            Receive();
        _headLength = headLength + 2;
        ReadOnlySpan<byte> head = Head;
        int status = Status(head);
        _bodyLength = Length(head);
        _bodyStart = headLength + 4;
        while (_received < _bodyStart + _bodyLength)
            Receive();
        return status;
    }

    public void Dispose() => _stream.Dispose();

    private static SslStream Secure(Stream stream, string host, X509ChainPolicy? trust)
    {
        var secure = new SslStream(stream);
        try
        {
            secure.AuthenticateAsClient(new SslClientAuthenticationOptions { TargetHost = host, CertificateChainPolicy = trust });
            return secure;
        }
        catch (AuthenticationException exception)
        {
            throw new IOException(exception.Message, exception);
        }
    }

    private void Receive()
    {
        if (_received == _buffer.Length)
            Array.Resize(ref _buffer, 2 * _buffer.Length);
        int count = _stream.Read(_buffer.AsSpan(_received));
        if (count == 0)
            throw new IOException("The server closed the connection.");
        _received += count;
    }

    private static int Status(ReadOnlySpan<byte> head) =>
        head.Length > 12
        && head.StartsWith("HTTP/1.1 "u8)
        && int.TryParse(head.Slice(9, 3), CultureInfo.InvariantCulture, out int status)
            ? status
            : throw new IOException("The response is not HTTP/1.1.");

    private static int Length(ReadOnlySpan<byte> head)
    {
        int at = head.IndexOf(LengthHeader);
        if (at < 0)
            throw new IOException("The response has no Content-Length.");
        ReadOnlySpan<byte> rest = head[(at + LengthHeader.Length)..];
        return int.TryParse(rest[..rest.IndexOf("\r\n"u8)], CultureInfo.InvariantCulture, out int length) && length >= 0
            ? length
            : throw new IOException("The response has an invalid Content-Length.");
    }
}
