using System.Net;
using RaftQueue.Primitives;

namespace RaftQueue.Transport;

/// <summary>Configures this node's identity on the peer network, its listen address, and the timeouts and limits.</summary>
public sealed record TransportOptions
{
    public required NodeId Self { get; init; }

    /// <summary>
    /// Gets the "host:port" to listen on. Port 0 selects any free port, and host * selects all local addresses.
    /// </summary>
    public required string ListenAddress { get; init; }

    /// <summary>
    /// Gets a function that returns the current certificates for each new connection. If null, nodes communicate in clear text.
    /// </summary>
    public Func<PeerTls>? Tls { get; init; }

    /// <summary>
    /// Gets the secret that authenticates peers. If both this and <see cref="Tls"/> are null, any client that can reach
    /// <see cref="ListenAddress"/> can claim to be a node.
    /// </summary>
    public ClusterSecret? Secret { get; init; }

    /// <summary>Gets the initial time allowed for the handshake. It doubles when it expires.</summary>
    public int HandshakeTimeoutMs { get; init; } = 5_000;

    /// <summary>Gets the initial time allowed for a TCP connection, after the lookup. It doubles when it expires.</summary>
    public int ConnectTimeoutMs { get; init; } = 1_000;

    /// <summary>
    /// Gets how long to wait for a connected peer to respond to a ping, which is sent when a second process connects with the
    /// same node id. Without a response, the existing connection is considered dead.
    /// </summary>
    public int PingTimeoutMs { get; init; } = 2_000;

    /// <summary>
    /// Gets how long sent data may remain unacknowledged by the remote kernel before the connection is closed. A multiple of the
    /// round-trip time is added.
    /// </summary>
    public int UnacknowledgedMs { get; init; } = 2_000;

    /// <summary>Gets the delay after the first failed dial. It doubles up to <see cref="MaxRetryMs"/>.</summary>
    public int MinRetryMs { get; init; } = 50;

    public int MaxRetryMs { get; init; } = 500;

    /// <summary>Gets the delay after a dial that was rejected because the two nodes' settings differ.</summary>
    public int RejectedRetryMs { get; init; } = 2_000;

    /// <summary>Gets the pause between checks that a peer can be dialed. It is longer after a successful check.</summary>
    public int ProbeIntervalMs { get; init; } = 2_000;

    /// <summary>Gets the time allowed for sending queued data when a connection is closed gracefully.</summary>
    public int CloseTimeoutMs { get; init; } = 1_000;

    /// <summary>Gets the initial idle time after which a transfer connection is closed. It doubles when it expires.</summary>
    public int TransferIdleMs { get; init; } = 10_000;

    /// <summary>Gets the maximum number of bytes of normal-priority (bulk) messages queued on one connection.</summary>
    public long MaxBulkBytes { get; init; } = 32 * 1024 * 1024;

    /// <summary>
    /// Gets the maximum number of bytes of urgent messages, which overtake bulk messages, queued on one connection.
    /// </summary>
    public long MaxUrgentBytes { get; init; } = 4 * 1024 * 1024;

    /// <summary>
    /// Gets the callback for exceptions that indicate a bug in the transport or in a handler. By default, the exception is thrown
    /// on a thread pool thread, which terminates the process.
    /// </summary>
    public Action<Exception> OnUnexpectedError { get; init; } =
        static exception =>
            ThreadPool.QueueUserWorkItem(
                static bug => throw new InvariantViolationException("The peer network failed.", bug),
                exception,
                preferLocal: false
            );

    /// <summary>Gets the blocking function that resolves a peer's host name. Tests replace it.</summary>
    internal Func<string, IPAddress[]> ResolveHost { get; init; } = Dns.GetHostAddresses;
}
