using System.Net.Sockets;

namespace RaftQueue.Transport;

/// <summary>Describes for an operator why a peer could not be reached.</summary>
internal static class DialFailure
{
    public static string Describe(Exception exception, DialStage stage) =>
        (exception, stage) switch
        {
            (OperationCanceledException, DialStage.Resolving) => "the lookup of the host name timed out; check DNS",
            (_, DialStage.Resolving) => $"the host name does not resolve ({exception.Message}); check Members and DNS",
            (OperationCanceledException, DialStage.Connecting) =>
                "the connection attempt timed out; the machine is down, or a firewall drops the packets",
            (SocketException { SocketErrorCode: SocketError.ConnectionRefused }, DialStage.Connecting) =>
                "connection refused; the node is not running, or its Peer setting is another address",
            (_, DialStage.Connecting) => exception.Message,
            (_, DialStage.Handshaking) when exception is OperationCanceledException || IsPacketLoss(exception) =>
                "the node responds, but large packets do not arrive; check the MTU of the network between the nodes",
            (OperationCanceledException, _) => "the handshake timed out; the node is stalled, or this is not its Peer port",
            _ => $"the handshake failed ({exception.Message}); that node's log may state the reason",
        };

    /// <summary>Returns whether the error is one that either side sees after data has stayed unacknowledged.</summary>
    public static bool IsPacketLoss(Exception exception) =>
        exception.GetBaseException() is SocketException { SocketErrorCode: SocketError.TimedOut or SocketError.ConnectionReset };
}
