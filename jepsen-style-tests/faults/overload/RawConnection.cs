using System.Buffers.Text;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace RaftQueue.Overload;

/// <summary>
/// An HTTP connection that costs much less than one of <see cref="HttpClient"/>, so that one core can abandon thousands of them
/// per second. It connects with its first request.
/// </summary>
internal sealed class RawConnection(IPAddress source, int port, X509ChainPolicy? trust) : IDisposable
{
    private const int BindAddressNoPort = 24; // IP_BIND_ADDRESS_NO_PORT of linux/in.h

    private static int s_openCount;

    private readonly Socket _socket = Open();
    private readonly byte[] _buffer = new byte[4096];
    private Stream? _stream;

    public static int OpenCount => Volatile.Read(ref s_openCount);

    public bool IsReusable { get; private set; }

    /// <summary>Returns the status, or 0 if there was no complete response in time.</summary>
    public async Task<int> ExchangeAsync(byte[] request, double timeoutSeconds)
    {
        IsReusable = false;
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(timeoutSeconds));
        try
        {
            if (_stream is null && !await TryConnectAsync(timeout.Token))
                return 0;
            await _stream!.WriteAsync(request, timeout.Token);
            int length = await _stream.ReadAsync(_buffer, timeout.Token);
            if (length == 0)
                return 0;
            (int status, int remaining, bool closes) = ParseHead(_buffer.AsSpan(0, length));
            while (remaining > 0)
                remaining -= await _stream.ReadAtLeastAsync(_buffer, 1, throwOnEndOfStream: true, timeout.Token);
            IsReusable = !closes;
            return status;
        }
        catch (Exception exception)
            when (exception is IOException or SocketException or OperationCanceledException or AuthenticationException)
        {
            return 0;
        }
    }

    public void Dispose()
    {
        _stream?.Dispose();
        _socket.Dispose();
        Interlocked.Decrement(ref s_openCount);
    }

    private static Socket Open()
    {
        Interlocked.Increment(ref s_openCount);
        return new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
    }

    private async Task<bool> TryConnectAsync(CancellationToken timeout)
    {
        _socket.SetRawSocketOption((int)SocketOptionLevel.IP, BindAddressNoPort, BitConverter.GetBytes(1));
        _socket.Bind(new IPEndPoint(source, 0));
        // Most connections of a flood time out here, and throwing that many exceptions would saturate the callers.
        Task connecting = _socket.ConnectAsync(IPAddress.Loopback, port, timeout).AsTask();
        await connecting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!connecting.IsCompletedSuccessfully)
            return false;
        _stream = trust is null ? new NetworkStream(_socket) : new SslStream(new NetworkStream(_socket));
        if (_stream is not SslStream secure)
            return true;
        // A new name forces a full handshake. With an IP address, or with resumption disabled, .NET would also create an OpenSSL
        // context for each connection, which costs more than the handshake.
        await secure.AuthenticateAsClientAsync(
            new() { TargetHost = $"{Guid.NewGuid():N}.node.test", CertificateChainPolicy = trust },
            timeout
        );
        return true;
    }

    /// <summary>A node writes the whole head at once, and loopback does not split it.</summary>
    private static (int Status, int RemainingBytes, bool Closes) ParseHead(ReadOnlySpan<byte> received)
    {
        ReadOnlySpan<byte> head = received[..(received.IndexOf("\r\n\r\n"u8) + 4)];
        int bodyBytes = NumberAfter(head, "Content-Length: "u8);
        bool closes = head.IndexOf("Connection: close"u8) >= 0;
        return (NumberAfter(head, "HTTP/1.1 "u8), head.Length + bodyBytes - received.Length, closes);
    }

    private static int NumberAfter(ReadOnlySpan<byte> head, ReadOnlySpan<byte> prefix) =>
        head.IndexOf(prefix) is >= 0 and int at && Utf8Parser.TryParse(head[(at + prefix.Length)..], out int number, out _)
            ? number
            : throw new InvalidDataException("The head of a response is malformed.");
}
