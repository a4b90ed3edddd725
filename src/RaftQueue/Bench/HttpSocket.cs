using System.Globalization;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using RaftQueue.Client;

namespace RaftQueue.Bench;

/// <summary>
/// A keep-alive connection that sends prebuilt requests and reads the responses. It makes blocking calls and reuses its
/// buffer, so that generating load costs little compared with what is measured. Not thread-safe.
/// </summary>
internal sealed class HttpSocket : IDisposable
{
    private readonly Stream _stream;
    private readonly ResponseReader _reader;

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
            _reader = new ResponseReader(_stream);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <inheritdoc cref="ResponseReader.Body"/>
    public ReadOnlySpan<byte> Body => _reader.Body;

    /// <inheritdoc cref="ResponseReader.Head"/>
    public ReadOnlySpan<byte> Head => _reader.Head;

    /// <inheritdoc cref="ResponseReader.IsReusable"/>
    public bool IsReusable => _reader.IsReusable;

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
        return _reader.Read();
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
            throw new IOException(exception.GetBaseException().Message, exception);
        }
    }
}
