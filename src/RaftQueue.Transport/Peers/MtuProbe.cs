namespace RaftQueue.Transport;

/// <summary>
/// A Ping and a Pong that are padded beyond the size of a jumbo frame. A link that drops large packets still carries heartbeats,
/// so without the probe it would look healthy after each reconnection, until the next large message blocked it again.
/// </summary>
internal static class MtuProbe
{
    public static ReadOnlyMemory<byte> Padding { get; } = new byte[10_000];

    /// <summary>Sends the probe during the handshake and waits for the response.</summary>
    public static async ValueTask ExchangeAsync(PeerConnection connection, CancellationToken cancellationToken)
    {
        await connection.WriteAsync(Frame(FrameKind.Ping), cancellationToken);
        (FrameHeader header, _) = await connection.ReadAsync(cancellationToken);
        if (header.Kind != FrameKind.Pong)
            throw new IOException("invalid response to the MTU probe");
    }

    /// <summary>Responds to the probe during the handshake.</summary>
    public static ValueTask RespondAsync(PeerConnection connection, CancellationToken cancellationToken) =>
        connection.WriteAsync(Frame(FrameKind.Pong), cancellationToken);

    private static byte[] Frame(FrameKind kind)
    {
        byte[] frame = new byte[FrameHeader.Size + Padding.Length];
        new FrameHeader(kind, FrameFlags.None, default, Padding.Length, default, default).Seal(frame);
        return frame;
    }
}
