using MessagePack;

namespace RaftQueue.Transport;

/// <summary>The payload of a Hello frame: the connection's purpose and the dialer's handshake.</summary>
/// <param name="Purpose">The protocol that follows. A newer release may send a value that is not defined here.</param>
/// <param name="ReplacesExisting">
/// Set if the dialer was rejected as a duplicate and still has no connection, which means that the listener's existing connection
/// is dead.
/// </param>
internal sealed record HelloMessage(ConnectionPurpose Purpose, bool ReplacesExisting, Handshake Handshake)
    : IControlMessage<HelloMessage>
{
    /// <summary>Gets whether the dialer expects an <see cref="MtuProbe"/> before the reply.</summary>
    public bool WantsMtuProbe { get; init; }

    public static int FieldCount => 4;

    public static HelloMessage ReadFields(ref MessagePackReader reader) =>
        new((ConnectionPurpose)reader.ReadByte(), reader.ReadBoolean(), reader.ReadMessage<Handshake>())
        {
            WantsMtuProbe = reader.ReadBoolean(),
        };

    public void WriteFields(ref MessagePackWriter writer)
    {
        writer.WriteByte((byte)Purpose);
        writer.WriteBoolean(ReplacesExisting);
        writer.WriteMessage(Handshake);
        writer.WriteBoolean(WantsMtuProbe);
    }

    public bool IsValid() => Handshake.IsValid();
}
