using MessagePack;

namespace RaftQueue.Transport;

/// <summary>
/// The payload of a Goodbye frame, which is the last frame before a deliberate close and gives the reason for it.
/// </summary>
internal sealed record GoodbyeMessage(GoodbyeMessage.Cause Why, string Reason) : IControlMessage<GoodbyeMessage>
{
    public enum Cause : byte
    {
        /// <summary>The node is stopping, or no longer considers the other node a member.</summary>
        Closing = 0,

        /// <summary>The sender does not allow the recipient to connect. <see cref="Reason"/> explains why.</summary>
        Rejected = 1,

        /// <summary>The two nodes already have a connection.</summary>
        Duplicate = 2,

        /// <summary>
        /// Another process is already running with the node id of the side that opened the connection. <see cref="Reason"/> gives
        /// that process's address.
        /// </summary>
        AlreadyRunning = 3,
    }

    /// <summary>Gets the message for a graceful close, with a reason for the other side's log.</summary>
    public static GoodbyeMessage Closing { get; } = new(Cause.Closing, "the peer is closing the connection");

    public static int FieldCount => 2;

    /// <summary>
    /// Reads the fields. A cause that a newer release added is read as <see cref="Cause.Rejected"/>, so the recipient logs the
    /// reason and dials again.
    /// </summary>
    public static GoodbyeMessage ReadFields(ref MessagePackReader reader)
    {
        var cause = (Cause)reader.ReadByte();
        return new GoodbyeMessage(Enum.IsDefined(cause) ? cause : Cause.Rejected, reader.ReadText());
    }

    public void WriteFields(ref MessagePackWriter writer)
    {
        writer.WriteByte((byte)Why);
        writer.WriteString(Reason);
    }

    public bool IsValid() => true;
}
