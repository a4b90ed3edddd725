using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Transport;

namespace RaftQueue.Simulation;

/// <summary>One node's endpoint on the <see cref="SimulatedNetwork"/>.</summary>
internal sealed class SimulatedPeer(SimulatedNetwork network, NodeId id, ITransferSource source) : IPeerNetwork, ITransferClient
{
    private readonly Dictionary<NodeId, Handshake> _theirs = [];
    private HashSet<NodeId> _wanted = [];

    public NodeId Id => id;

    /// <summary>Whether the node's process has ended.</summary>
    public bool IsGone { get; set; }

    /// <summary>Whether the node vanished silently, so that peers waiting for it get no error.</summary>
    public bool IsSilent { get; set; }

    public IPeerHandler? Handler { get; private set; }

    public ITransferSource Source => source;

    public bool Wants(NodeId other) => Handler is not null && _wanted.Contains(other);

    public void Start(IPeerHandler handler)
    {
        Handler = handler;
        network.WantedPeersChanged();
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
        return _theirs.ContainsKey(to) && network.Send(id, to, kind, shard, urgent, payload, rest);
    }

    public void UpdatePeers(IReadOnlyList<PeerAddress> peers)
    {
        _wanted = [.. peers.Select(peer => peer.Id)];
        network.WantedPeersChanged();
    }

    public bool IsFoundedSeparatelyFrom(SimulatedPeer other) => Handshake.AreFoundedSeparately(Greet(other), other.Greet(this));

    /// <summary>If the peer, which may be on another network, is in another cluster, both ends report that.</summary>
    public void DialOtherCluster(SimulatedPeer called)
    {
        if (!IsFoundedSeparatelyFrom(called))
            return;
        called.Handler!.OtherClusterFound(Greet(called));
        Handler!.OtherClusterFound(called.Greet(this));
    }

    public void Connected(NodeId peer, Handshake theirs)
    {
        _theirs[peer] = theirs;
        Handler!.Connected(peer, theirs);
    }

    public void Disconnected(NodeId peer)
    {
        if (_theirs.Remove(peer))
            Handler!.Disconnected(peer, orderly: false);
    }

    public void Receive(NodeId from, in FrameHeader header, ReadOnlyMemory<byte> payload)
    {
        if (header.Kind == FrameKind.BootstrapRequest)
        {
            using var buffer = new PooledBuffer();
            ControlMessageCodec.Encode(Handler!.RespondToBootstrap(), buffer);
            Send(from, FrameKind.BootstrapResponse, default, urgent: true, buffer.WrittenSpan);
            return;
        }

        Handler!.Received(from, header.Kind, header.Shard, payload);
        Handler?.EndOfBatch();
    }

    public async Task<TransferOpening> OpenAsync(NodeId from, ShardId shard, LogIndex atLeast, CancellationToken cancellation)
    {
        var transfer = new SimulatedTransfer(network, this, from, shard);
        TransferOutcome outcome = await transfer.ReopenAsync(atLeast, cancellation).ConfigureAwait(false);
        return new TransferOpening(outcome, outcome == TransferOutcome.Opened ? transfer : null, "simulated");
    }

    public ValueTask DisposeAsync()
    {
        network.Leave(id);
        return ValueTask.CompletedTask;
    }

    private Handshake Greet(SimulatedPeer other) => SimulatedNetwork.ThroughCodec(Handler!.OurHandshake(other.Id));
}
