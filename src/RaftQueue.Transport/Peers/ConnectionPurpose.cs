namespace RaftQueue.Transport;

internal enum ConnectionPurpose : byte
{
    /// <summary>Carries messages between two nodes. There is one such connection per pair.</summary>
    Peer = 0,

    /// <summary>Transfers one checkpoint. These connections are short-lived, and there may be any number.</summary>
    Transfer = 1,
}
