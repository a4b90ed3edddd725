using System.Net;
using System.Net.Sockets;

namespace RaftQueue.Client;

/// <summary>
/// Opens TCP connections. The timeout starts after the name lookup and applies to each address, so that neither a slow name
/// server nor one silent address prevents a connection. Thread-safe.
/// </summary>
internal sealed class Connector
{
    private readonly GrowingTimeout _timeout = new(TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(8));

    /// <exception cref="SocketException">No address accepted the connection.</exception>
    public async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellationToken)
    {
        var failure = new SocketException((int)SocketError.HostNotFound);
        DnsEndPoint server = context.DnsEndPoint;
        foreach (IPAddress address in await ResolveAsync(server.Host, cancellationToken).ConfigureAwait(false))
        {
            TimeSpan duration = _timeout.Current;
            using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            timeout.CancelAfter(duration);
            Socket? socket = null;
            try
            {
                socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
                await socket.ConnectAsync(address, server.Port, timeout.Token).ConfigureAwait(false);
                return new NetworkStream(socket, ownsSocket: true);
            }
            catch (Exception exception) when (exception is SocketException or OperationCanceledException)
            {
                socket?.Dispose();
                cancellationToken.ThrowIfCancellationRequested();
                failure = exception as SocketException ?? OnTimedOut(duration);
            }
        }

        throw failure;
    }

    /// <summary>Connects on the calling thread. Nothing can interrupt the name lookup.</summary>
    /// <exception cref="SocketException">No address accepted the connection.</exception>
    public SocketStream Connect(Uri server, long deadline, NodeWatch? watch, CancellationToken cancellationToken)
    {
        var failure = new SocketException((int)SocketError.HostNotFound);
        foreach (IPAddress address in Dns.GetHostAddresses(server.IdnHost))
        {
            TimeSpan duration = _timeout.Current;
            long connectBy = BlockingCalls.DeadlineAfter(duration);
            try
            {
                var endPoint = new IPEndPoint(address, server.Port);
                SocketStream stream = SocketStream.Connect(endPoint, Math.Min(deadline, connectBy), watch, cancellationToken);
                stream.Deadline = deadline;
                return stream;
            }
            catch (SocketException exception)
            {
                failure = exception;
            }
            catch (OperationCanceledException)
                when (Environment.TickCount64 >= connectBy && !cancellationToken.IsCancellationRequested)
            {
                failure = OnTimedOut(duration);
            }
        }

        throw failure;
    }

    /// <summary><see cref="Dns"/> rejects the address 0.0.0.0, to which a socket can connect.</summary>
    private static Task<IPAddress[]> ResolveAsync(string host, CancellationToken cancellationToken) =>
        IPAddress.TryParse(host, out IPAddress? address)
            ? Task.FromResult<IPAddress[]>([address])
            : Dns.GetHostAddressesAsync(host, cancellationToken);

    private SocketException OnTimedOut(TimeSpan duration)
    {
        _timeout.Record(duration);
        return new SocketException((int)SocketError.TimedOut);
    }
}
