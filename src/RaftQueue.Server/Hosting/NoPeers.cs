using RaftQueue.Primitives;
using RaftQueue.Transport;

namespace RaftQueue.Server.Hosting;

/// <summary>The network of a node that is the only member of its cluster.</summary>
internal sealed class NoPeers : IPeerNetwork, ITransferClient
{
    public void Start(IPeerHandler handler) { }

    public bool Send(
        NodeId to,
        FrameKind kind,
        ShardId shard,
        bool urgent,
        ReadOnlySpan<byte> payload,
        ReadOnlyMemory<byte> rest = default
    ) => false;

    public void UpdatePeers(IReadOnlyList<PeerAddress> peers) { }

    public Task<TransferOpening> OpenAsync(NodeId from, ShardId shard, LogIndex atLeast, CancellationToken cancellation) =>
        throw new InvalidOperationException("A node without peers cannot fetch a checkpoint.");

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
