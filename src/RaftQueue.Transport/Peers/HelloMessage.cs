using MessagePack;

namespace RaftQueue.Transport;

/// <summary>The payload of a Hello frame: the connection's purpose and the dialer's handshake.</summary>
/// <param name="Purpose">The protocol that follows.</param>
/// <param name="ReplacesExisting">
/// Set if the dialer was rejected as a duplicate and still has no connection, which means that the listener's existing connection
/// is dead.
/// </param>
[MessagePackObject]
internal sealed record HelloMessage(
    [property: Key(0)] ConnectionPurpose Purpose,
    [property: Key(1)] bool ReplacesExisting,
    [property: Key(2)] Handshake Handshake
) : IControlMessage
{
    public bool IsValid() => Purpose <= ConnectionPurpose.Transfer && Handshake is not null && Handshake.IsValid();
}
