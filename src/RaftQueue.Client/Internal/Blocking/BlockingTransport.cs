using System.Globalization;
using System.Net.Http.Headers;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace RaftQueue.Client;

/// <summary>
/// Sends HTTP/1.1 requests to one server entirely on the calling thread. <c>HttpClient.Send</c> cannot do that, because it opens
/// connections and enforces timeouts on the thread pool. Failures are reported with the same exceptions. Thread-safe.
/// </summary>
internal sealed class BlockingTransport(Uri server, HttpRequestHeaders defaultHeaders, X509Certificate2Collection? authorities)
    : IDisposable
{
    private const int MaxIdleConnections = 32;
    private const int WriteBufferBytes = 4096;

    /// <summary>How long a connection is reused. A new connection picks up changes in DNS.</summary>
    private static readonly TimeSpan ConnectionLifetime = TimeSpan.FromMinutes(1);

    private readonly Connector _connector = new();
    private readonly Lock _lock = new();
    private readonly Stack<Connection> _idle = new();
    private readonly HashSet<Connection> _busy = [];
    private volatile bool _isDisposed;

    /// <summary>Returns the status and the body, which is in a pooled array.</summary>
    /// <exception cref="OperationCanceledException">The request timed out or was cancelled.</exception>
    public (int Status, ArraySegment<byte> Body) Send(
        HttpRequestMessage message,
        TimeSpan timeout,
        NodeWatch? watch,
        CancellationToken cancellationToken
    )
    {
        ObjectDisposedException.ThrowIf(_isDisposed, typeof(RaftQueueClient));
        cancellationToken.ThrowIfCancellationRequested();
        long deadline = BlockingCalls.DeadlineAfter(timeout);
        Connection connection = TakeIdle() ?? Connect(deadline, watch, cancellationToken);
        connection.Socket.Watch = watch;
        (connection.Socket.Deadline, connection.Socket.CancellationToken) = (deadline, cancellationToken);
        lock (_lock)
            _busy.Add(connection);
        bool isReusable = false;
        try
        {
            using (cancellationToken.Register(connection.Socket.Interrupt))
            {
                Write(message, connection.Output, cancellationToken);
                int status = connection.Reader.Read();
                isReusable = connection.Reader.IsReusable;
                return (status, connection.Reader.TakeBody());
            }
        }
        catch (OperationCanceledException)
        {
            // Behind a load balancer, the idle connections may lead to the same frozen node.
            CloseIdle();

            // After a normal close, the kernel would still deliver the request, whose jobs no worker receives.
            if (!cancellationToken.IsCancellationRequested && message.RequestUri!.Segments is [.., "v1/", "leases"])
                connection.Socket.ResetsOnClose = true;
            throw;
        }
        catch (Exception exception)
            when (exception is IOException or HttpRequestException && cancellationToken.IsCancellationRequested)
        {
            CloseIdle();
            throw new OperationCanceledException("The request was cancelled.", exception, cancellationToken);
        }
        finally
        {
            Return(connection, isReusable);
        }
    }

    /// <summary>Closes the idle connections, and fails the requests in flight.</summary>
    public void Dispose()
    {
        lock (_lock)
        {
            _isDisposed = true;
            CloseIdle();
            foreach (Connection connection in _busy)
                connection.Socket.Interrupt();
        }
    }

    private void CloseIdle()
    {
        lock (_lock)
        {
            while (_idle.TryPop(out Connection? connection))
                connection.Input.Dispose();
        }
    }

    private Connection? TakeIdle()
    {
        lock (_lock)
        {
            while (_idle.TryPop(out Connection? connection))
            {
                if (Environment.TickCount64 < connection.ExpiresAt && connection.Socket.IsIdle)
                    return connection;
                connection.Input.Dispose();
            }

            return null;
        }
    }

    private void Return(Connection connection, bool isReusable)
    {
        lock (_lock)
        {
            _busy.Remove(connection);
            if (isReusable && !_isDisposed && _idle.Count < MaxIdleConnections)
                _idle.Push(connection);
            else
                connection.Input.Dispose();
        }
    }

    private Connection Connect(long deadline, NodeWatch? watch, CancellationToken cancellationToken)
    {
        Stream? stream = null;
        try
        {
            SocketStream socket = _connector.Connect(server, deadline, watch, cancellationToken);
            stream = socket;
            if (server.Scheme == Uri.UriSchemeHttps)
            {
                var tls = new SslStream(socket);
                stream = tls;
                tls.AuthenticateAsClient(
                    new SslClientAuthenticationOptions
                    {
                        TargetHost = server.IdnHost,
                        CertificateChainPolicy = Trust.Only(authorities),
                    }
                );
            }

            return new Connection(socket, stream);
        }
        catch (Exception exception)
        {
            stream?.Dispose();
            if (exception is not (SocketException or IOException or AuthenticationException))
                throw;
            HttpRequestError error = stream is null ? HttpRequestError.ConnectionError : HttpRequestError.SecureConnectionError;
            throw new HttpRequestException(error, exception.Message, exception);
        }
    }

    private void Write(HttpRequestMessage message, Stream output, CancellationToken cancellationToken)
    {
        string host = server.HostNameType == UriHostNameType.IPv6 ? server.Host : server.IdnHost;
        var head = new StringBuilder();
        head.Append(CultureInfo.InvariantCulture, $"{message.Method} {message.RequestUri!.PathAndQuery} HTTP/1.1\r\n");
        head.Append(CultureInfo.InvariantCulture, $"Host: {host}{(server.IsDefaultPort ? "" : $":{server.Port}")}\r\n");
        foreach ((string name, HeaderStringValues value) in defaultHeaders.NonValidated.Concat(message.Headers.NonValidated))
            head.Append(CultureInfo.InvariantCulture, $"{name}: {value}\r\n");
        if (message.Content?.Headers.ContentType is { } type)
            head.Append(CultureInfo.InvariantCulture, $"Content-Type: {type}\r\n");
        if (message.Method != HttpMethod.Get)
            head.Append(CultureInfo.InvariantCulture, $"Content-Length: {message.Content?.Headers.ContentLength ?? 0}\r\n");
        output.Write(Encoding.UTF8.GetBytes(head.Append("\r\n").ToString()));
        message.Content?.CopyTo(output, context: null, cancellationToken);
        output.Flush();
    }

    private sealed class Connection(SocketStream socket, Stream stream)
    {
        public SocketStream Socket => socket;

        /// <summary>The decrypted stream. Disposing it closes the connection.</summary>
        public Stream Input => stream;

        public ResponseReader Reader { get; } = new(stream);

        /// <summary>Combines the head and the body of a small request into one packet.</summary>
        public Stream Output { get; } = new BufferedStream(stream, WriteBufferBytes);

        public long ExpiresAt { get; } = BlockingCalls.DeadlineAfter(ConnectionLifetime);
    }
}
