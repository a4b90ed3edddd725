namespace RaftQueue.Transport;

/// <summary>The outcome of a request to open a checkpoint. The first two values are part of the wire format.</summary>
public enum TransferOutcome : byte
{
    Opened = 0,

    /// <summary>The peer has no checkpoint that is recent enough, or has reached its limit of concurrent transfers.</summary>
    NotAvailable = 1,

    /// <summary>The connection could not be established, or it broke.</summary>
    Unreachable = 2,

    /// <summary>One side rejected the connection, for example because the nodes' settings differ.</summary>
    /// <remarks>The name appears in log messages.</remarks>
    Refused = 3,
}
