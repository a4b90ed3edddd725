using System.Net.Sockets;
using RaftQueue.Bench;
using RaftQueue.Harness;

namespace RaftQueue.Failover;

/// <summary>
/// Uses up a node's limit on in-flight requests for new work until it is disposed, by keeping lease requests waiting on a queue
/// that does not exist. Requests that finish work, such as acks, have a separate limit and are not affected.
/// </summary>
internal sealed class CapacityHog : IDisposable
{
    private readonly List<Socket> _sockets = [];

    /// <summary>Opens <c>capacity</c> connections to the node and sends a long-polling lease request on each.</summary>
    /// <exception cref="SocketException">The node is unreachable.</exception>
    public CapacityHog(ClusterNode node, int capacity)
    {
        byte[] request = HttpSocket.Request(node.Address, "POST", "/v1/leases", null, """{"queues":["none"],"waitMs":60000}"""u8);
        for (int i = 0; i < capacity; i++)
        {
            var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
            _sockets.Add(socket);
            socket.Connect(node.Address.Host, node.Address.Port);
            socket.Send(request);
        }
    }

    /// <summary>Closes all connections, which makes the node drop their requests.</summary>
    public void Dispose()
    {
        foreach (Socket socket in _sockets)
            socket.Dispose();
    }
}
