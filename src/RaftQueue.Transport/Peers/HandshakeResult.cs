namespace RaftQueue.Transport;

/// <summary>The outcome of the handshake on an outbound connection.</summary>
/// <param name="Theirs">The peer's compatible handshake, or null if the connection was rejected.</param>
/// <param name="Refusal">The reason for the rejection.</param>
/// <param name="Cause">The cause that the peer gave, or null if its settings differ.</param>
internal readonly record struct HandshakeResult(Handshake? Theirs, string Refusal = "", GoodbyeMessage.Cause? Cause = null);
