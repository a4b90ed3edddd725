namespace RaftQueue.Transport;

/// <summary>The outcome of the handshake on an outbound connection.</summary>
/// <param name="Theirs">The peer's compatible handshake, or null if the connection was rejected.</param>
/// <param name="Rejection">The reason for the rejection, as text.</param>
/// <param name="Cause">
/// The reason code that the peer sent when it rejected the connection. Null if it sent none, which for a rejection means that the
/// two nodes' settings differ.
/// </param>
internal readonly record struct HandshakeResult(Handshake? Theirs, string Rejection = "", GoodbyeMessage.Cause? Cause = null)
{
    /// <summary>Gets the handshake of a peer that was rejected because its cluster was founded separately.</summary>
    public Handshake? OfOtherCluster { get; init; }
}
