using System.Net;
using RaftQueue.Primitives;

namespace RaftQueue.Transport;

/// <summary>
/// The TCP peer network. Each pair of nodes shares one connection, which either may dial, and transfers use additional
/// short-lived connections. The constructor binds the port, so <see cref="LocalEndPoint"/> is known before <see cref="Start"/>.
/// </summary>
public sealed class TcpPeerNetwork : IPeerNetwork
{
    private readonly TransportOptions _options;
    private readonly PeerListener _listener;
    private readonly Lock _lock = new();
    private readonly Dictionary<NodeId, string> _wanted = [];
    private readonly Dictionary<NodeId, Task> _stopping = [];
    private volatile Dictionary<NodeId, PeerLink> _links = [];
    private IPeerHandler? _handler;
    private bool _disposed;

    /// <summary>Binds the listen address. Throws <see cref="System.Net.Sockets.SocketException"/> if it is unavailable.</summary>
    public TcpPeerNetwork(TransportOptions options)
    {
        _options = options;
        _listener = new PeerListener(options);
        LocalEndPoint = _listener.LocalEndPoint;
        Transfers = new TransferClient(options, peer => Find(peer)?.Connector, StartedHandler);
    }

    /// <summary>Gets the listen endpoint, including the port that was assigned.</summary>
    public IPEndPoint LocalEndPoint { get; }

    /// <summary>Gets the client that fetches checkpoints from peers. It can be used after <see cref="Start"/>.</summary>
    public ITransferClient Transfers { get; }

    /// <summary>Gets or sets the source of the checkpoints served to peers. While it is null, none are served.</summary>
    public ITransferSource? TransferSource { get; set; }

    /// <summary>Gets the number of open inbound connections in any state.</summary>
    public int InboundConnections => _listener.OpenConnections;

    /// <summary>
    /// Starts listening and dialing. Nodes that are not peers are rejected, so call <see cref="UpdatePeers"/> first.
    /// </summary>
    public void Start(IPeerHandler handler)
    {
        lock (_lock)
        {
            Invariant.That(_handler is null && !_disposed, "a network is started only once");
            _handler = handler;
            Reconcile();
            _listener.Start(handler, Find, () => TransferSource);
        }
    }

    public bool Send(
        NodeId to,
        FrameKind kind,
        ShardId shard,
        bool urgent,
        ReadOnlySpan<byte> payload,
        ReadOnlyMemory<byte> rest = default
    )
    {
        Invariant.That(
            kind is FrameKind.Raft or FrameKind.Forward or FrameKind.BootstrapRequest or FrameKind.BootstrapResponse,
            "callers do not send frame kinds that are internal to the network"
        );
        return Find(to)?.Send(kind, shard, urgent, payload, rest) ?? false;
    }

    public void UpdatePeers(IReadOnlyList<PeerAddress> peers)
    {
        lock (_lock)
        {
            if (_disposed)
                return;
            _wanted.Clear();
            foreach (PeerAddress peer in peers)
            {
                if (peer.Id != _options.Self)
                    _wanted[peer.Id] = peer.Address;
            }

            Reconcile();
        }
    }

    /// <summary>
    /// Closes all connections gracefully. Completes when everything is closed and no further callback will be made.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        Task[] stopping;
        lock (_lock)
        {
            if (_disposed)
                return;
            _disposed = true;
            _wanted.Clear();
            Reconcile();
            stopping = [.. _stopping.Values];
        }

        await Task.WhenAll([_listener.StopAsync(), .. stopping]);
        _listener.Dispose();
    }

    private PeerLink? Find(NodeId peer) => _links.GetValueOrDefault(peer);

    /// <summary>
    /// Sends an <see cref="MtuProbe"/> on the remaining connections after one has broken. If this node's own link drops large
    /// packets, they break too. Otherwise a leader could keep its quorum through a follower that only exchanges small messages.
    /// </summary>
    private void ProbeConnections()
    {
        foreach (PeerLink link in _links.Values)
            link.Send(FrameKind.Ping, default, urgent: true, MtuProbe.Padding.Span, rest: default);
    }

    private IPeerHandler StartedHandler()
    {
        Invariant.That(_handler is not null, "transfers begin only after the network has started");
        return _handler;
    }

    /// <summary>
    /// Starts and stops the <c>PeerLink</c> objects, each of which maintains the connection to one peer, to match the list from
    /// <see cref="UpdatePeers"/>. If a peer is added again while its old link is still closing, the new link starts after the old
    /// one has closed.
    /// </summary>
    private void Reconcile()
    {
        if (_handler is null)
            return;
        var links = new Dictionary<NodeId, PeerLink>(_links);
        foreach ((NodeId peer, PeerLink link) in _links)
        {
            if (_wanted.TryGetValue(peer, out string? address))
            {
                link.Connector.SetAddress(address);
                continue;
            }

            links.Remove(peer);
            _stopping[peer] = Task.Run(() => StopAsync(link));
        }

        foreach ((NodeId peer, string address) in _wanted)
        {
            if (links.ContainsKey(peer) || _stopping.ContainsKey(peer))
                continue;
            var link = new PeerLink(peer, address, _options, _handler) { OnBroken = ProbeConnections };
            link.Connector.SetAddress(address);
            links.Add(peer, link);
            link.Start();
        }

        _links = links;
    }

    private async Task StopAsync(PeerLink link)
    {
        try
        {
            await link.StopAsync();
            link.Dispose();
        }
        catch (Exception exception)
        {
            _options.OnUnexpectedError(exception);
        }

        lock (_lock)
        {
            _stopping.Remove(link.Peer);
            Reconcile();
        }
    }
}
