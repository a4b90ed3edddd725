using RaftQueue.Primitives;

namespace RaftQueue.Transport;

/// <summary>
/// The runtime's interface to its peers. All members are thread-safe, may be called from a handler's callback, and never block.
/// </summary>
public interface IPeerNetwork : IAsyncDisposable
{
    /// <summary>Starts listening and dialing. May be called only once.</summary>
    void Start(IPeerHandler handler);

    /// <summary>
    /// Queues a message consisting of a copy of <paramref name="payload"/> followed by <paramref name="rest"/>. The latter is
    /// retained and must not be modified afterwards, which avoids copying a large entry for every peer. Messages of the same
    /// priority (urgent or bulk) arrive in order. If the connection breaks, all messages from some point on are lost.
    /// </summary>
    /// <returns>
    /// False, and the message is dropped, if there is no connection, the queue for its priority is full (32 MiB bulk, 4 MiB
    /// urgent), or the message exceeds <see cref="FrameHeader.MaxMessageBytes"/>.
    /// </returns>
    bool Send(
        NodeId to,
        FrameKind kind,
        ShardId shard,
        bool urgent,
        ReadOnlySpan<byte> payload,
        ReadOnlyMemory<byte> rest = default
    );

    /// <summary>
    /// Replaces the set of peers. New peers are dialed, and peers that are no longer listed are disconnected. An entry for this
    /// node is ignored.
    /// </summary>
    void UpdatePeers(IReadOnlyList<PeerAddress> peers);
}
