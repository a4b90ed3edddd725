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

    /// <summary>Requests a <see cref="Transport.BootstrapResponse"/>. It has no payload.</summary>
    BootstrapRequest,

    /// <summary>A <see cref="Transport.BootstrapResponse"/>.</summary>
    BootstrapResponse,

    /// <summary>Checks whether the remote process is alive. It has no payload.</summary>
    Ping,

    /// <summary>The response to Ping. It has no payload.</summary>
    Pong,

    /// <summary>Consensus messages, encoded by <see cref="MessageCodec"/>.</summary>
    Raft = 10,

    /// <summary>
    /// A message between the runtimes of two nodes, such as a request forwarded to the leader. It is opaque to the transport.
    /// </summary>
    Forward = 20,

    /// <summary>Asks the peer to open its newest checkpoint of a shard for reading. Transfer connections only.</summary>
    TransferRequest = 30,

    /// <summary>
    /// The response to a transfer request, with the checkpoint's metadata if one is available. Transfer connections only.
    /// </summary>
    TransferHead = 31,

    /// <summary>Requests pages of the open checkpoint. Transfer connections only.</summary>
    PageRequest = 32,

    /// <summary>Carries the requested pages. Transfer connections only.</summary>
    PageResponse = 33,

    /// <summary>The last frame before a deliberate close. It carries the reason.</summary>
    Goodbye = 40,
}
