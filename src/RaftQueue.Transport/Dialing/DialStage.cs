namespace RaftQueue.Transport;

/// <summary>The steps of opening a connection to a peer, in order.</summary>
internal enum DialStage
{
    Resolving,
    Connecting,

    /// <summary>TLS and the greeting.</summary>
    Authenticating,

    /// <summary>The Hello, the <see cref="MtuProbe"/> and the reply.</summary>
    Handshaking,
}
