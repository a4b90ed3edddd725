using RaftQueue.Primitives;

namespace RaftQueue.Transport;

/// <summary>
/// Receives the events of a peer network. Methods are called on the network's threads and must not block. For one peer, calls
/// never overlap and repeat the sequence Connected, any number of Received, Disconnected. No event of an old connection follows
/// the Connected of a new one. Calls for different peers may overlap.
/// </summary>
public interface IPeerHandler
{
    /// <summary>
    /// Called when the handshake is complete. If the peer was wiped, the id of its data directory
    /// (<see cref="Handshake.Incarnation"/>) may be unknown to the cluster.
    /// </summary>
    void Connected(NodeId peer, Handshake theirs);

    /// <summary>
    /// Called when the connection is closed. <paramref name="orderly"/> is true if one side sent Goodbye first.
    /// </summary>
    void Disconnected(NodeId peer, bool orderly);

    /// <summary>
    /// Called when either side rejects a connection. If settings differ, the reason names the setting and both values, and the
    /// call repeats with each retry, every two seconds. <paramref name="peer"/> is null if the connecting side is not yet
    /// identified.
    /// </summary>
    void Rejected(NodeId? peer, string reason);

    /// <summary>Called after <see cref="Rejected"/> if <see cref="Handshake.AreFoundedSeparately"/> is the reason.</summary>
    void OtherClusterFound(Handshake theirs) { }

    /// <summary>
    /// Called after each attempt to connect to a disconnected peer that fails without a rejection, such as a host name that does
    /// not resolve or a timeout. Attempts repeat several times per second.
    /// </summary>
    void DialFailed(NodeId peer, string address, string reason) { }

    /// <summary>
    /// Called after each periodic check that a peer can be dialed, whether or not it is connected. <paramref name="failure"/> is
    /// null if it can. The call may overlap any other.
    /// </summary>
    void Probed(NodeId peer, string address, string? failure) { }

    /// <summary>
    /// Called when two processes run as <paramref name="node"/>, perhaps because one uses a copy of the other's data directory.
    /// The second process was rejected, because the first still responds. If <paramref name="node"/> is the local node, this
    /// process is the second one and must exit.
    /// </summary>
    void AlreadyRunning(NodeId node, string reason);

    /// <summary>
    /// Called when a node with this cluster's id connected and was rejected because it is not in this node's list of peers. That
    /// node retries soon, and is admitted once <see cref="IPeerNetwork.UpdatePeers"/> has added it.
    /// </summary>
    void UnknownPeerDialed(Handshake theirs);

    /// <summary>
    /// Called with a complete message. <paramref name="payload"/> is on the managed heap, and the handler may retain it.
    /// </summary>
    void Received(NodeId peer, FrameKind kind, ShardId shard, ReadOnlyMemory<byte> payload);

    /// <summary>
    /// Called when a message is ignored because a newer release added its kind. This can also happen on a transfer connection,
    /// so the call may overlap any other.
    /// </summary>
    void UnknownFrameIgnored(NodeId peer, FrameKind kind);

    /// <summary>
    /// Called after the last <see cref="Received"/> for the data that has arrived from a peer, on the same thread. The network
    /// holds no lock, so the handler may do short work here and may send. It may be called without a preceding message, and
    /// concurrently with any other call.
    /// </summary>
    void EndOfBatch() { }

    /// <summary>
    /// Returns this node's response to a <see cref="FrameKind.BootstrapRequest"/>, in which a starting peer asks whether this
    /// node has ever stored anything. The network then sends the response.
    /// </summary>
    BootstrapResponse RespondToBootstrap();

    /// <summary>
    /// Returns this node's handshake for <paramref name="target"/>. It is called in no particular order relative to the other
    /// methods, and also for nodes that turn out not to be members.
    /// </summary>
    Handshake OurHandshake(NodeId target);
}
