using System.Collections.Concurrent;
using RaftQueue.Primitives;

namespace RaftQueue.Transport.Tests;

/// <summary>
/// A peer network on loopback with a recording handler. Unexpected exceptions inside the network fail the test on disposal.
/// </summary>
internal sealed class TestNode : IAsyncDisposable
{
    /// <summary>The value of all transport timeouts. It is generous so that a busy machine does not trigger them.</summary>
    private const int TimeoutMs = 30_000;
    private readonly ConcurrentQueue<Exception> _bugs = new();

    public TestNode(
        int id,
        Func<Handshake, Handshake>? change = null,
        Func<TransportOptions, TransportOptions>? options = null,
        int port = 0
    )
    {
        Id = new NodeId(id);
        change ??= same => same;
        options ??= same => same;
        Network = new TcpPeerNetwork(
            options(
                new TransportOptions
                {
                    Self = Id,
                    ListenAddress = $"127.0.0.1:{port}",
                    OnUnexpectedError = _bugs.Enqueue,
                    ConnectTimeoutMs = TimeoutMs,
                    HandshakeTimeoutMs = TimeoutMs,
                    PingTimeoutMs = TimeoutMs,
                    TransferIdleMs = TimeoutMs,
                    CloseTimeoutMs = TimeoutMs,
                    UnacknowledgedMs = TimeoutMs,
                    // Probes would add to the connections that tests count.
                    ProbeIntervalMs = Timeout.Infinite,
                }
            )
        );
        Handler = new RecordingHandler(target => change(HandshakeOf(id, target.Value)));
    }

    public NodeId Id { get; }

    public TcpPeerNetwork Network { get; }

    public RecordingHandler Handler { get; }

    public PeerAddress Address => new(Id, Network.LocalEndPoint.ToString());

    public static Handshake HandshakeOf(int node, int target, ulong? incarnation = null) =>
        new()
        {
            ClusterId = "c",
            Shards = 4,
            Durability = "quorum-fsync",
            HeartbeatMs = 50,
            ElectionTimeoutMs = 300,
            Node = new NodeId(node),
            Incarnation = new Incarnation(incarnation ?? (ulong)node * 100),
            Target = new NodeId(target),
            HttpAddress = $"node{node}:80",
            PeerAddress = $"node{node}:81",
        };

    /// <summary>Sets <paramref name="nodes"/> as the peers and starts the network.</summary>
    public void Start(params TestNode[] nodes)
    {
        Network.UpdatePeers([.. nodes.Select(node => node.Address)]);
        Network.Start(Handler);
    }

    public bool Send(TestNode to, byte[] payload, bool urgent = false, FrameKind kind = FrameKind.Raft) =>
        Network.Send(to.Id, kind, new ShardId(3), urgent, payload);

    public Task UntilConnectedAsync(TestNode to) => Handler.UntilAsync(_ => Handler.IsConnected(to.Id));

    public async ValueTask DisposeAsync()
    {
        await Network.DisposeAsync();
        Assert.Empty(_bugs);
        Assert.Null(Handler.Violation);
    }
}
