namespace RaftQueue.Transport;

/// <summary>The steps of opening a connection to a peer, in order.</summary>
internal enum DialStage
{
    Resolving,
    Connecting,
    Handshaking,
}
