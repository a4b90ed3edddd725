namespace RaftQueue.Transport;

/// <summary>The type of a frame's content. The numeric values are part of the wire format.</summary>
public enum FrameKind : byte
{
    /// <summary>
    /// The first frame from the node that opened the connection. It carries that node's <see cref="Handshake"/>.
    /// </summary>
    Hello = 1,

    /// <summary>
    /// The response to Hello. It carries the listener's <see cref="Handshake"/>, even if the listener rejects the connection.
    /// </summary>
    HelloReply,

    /// <summary>
    /// Asks whether the peer has ever stored anything, so that a starting node can decide whether the cluster is new. It has no
    /// payload, and the reply is a <see cref="Transport.BootstrapResponse"/>.
    /// </summary>
    BootstrapRequest,

    /// <summary>
    /// A <see cref="Transport.BootstrapResponse"/>, which reports whether the sender has ever stored anything. A starting node
    /// uses it to decide whether the cluster is new.
    /// </summary>
    BootstrapResponse,

    /// <summary>Checks whether the remote process is alive or, if it is padded, whether large packets arrive.</summary>
    Ping,

    /// <summary>The response to Ping. It is padded if the Ping was.</summary>
    Pong,

    /// <summary>Consensus messages, encoded by <see cref="MessageCodec"/>.</summary>
    Raft = 10,

    /// <summary>
    /// A message between the runtimes of two nodes, such as a request forwarded to the leader. It is opaque to the transport.
    /// </summary>
    Forward = 20,

    /// <summary>
    /// Asks the peer to open its newest checkpoint of a shard for reading. Sent only on connections dedicated to a checkpoint
    /// transfer.
    /// </summary>
    TransferRequest = 30,

    /// <summary>
    /// The response to <c>TransferRequest</c>, with the checkpoint's metadata if one is available. Sent only on connections
    /// dedicated to a checkpoint transfer.
    /// </summary>
    TransferHead = 31,

    /// <summary>
    /// Requests pages of the checkpoint that <c>TransferRequest</c> opened. Sent only on connections dedicated to a checkpoint
    /// transfer.
    /// </summary>
    PageRequest = 32,

    /// <summary>Carries the requested checkpoint pages. Sent only on connections dedicated to a checkpoint transfer.</summary>
    PageResponse = 33,

    /// <summary>The last frame before a deliberate close. It carries the reason.</summary>
    Goodbye = 40,
}
