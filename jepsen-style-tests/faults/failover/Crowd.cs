using System.Net.Sockets;
using RaftQueue.Bench;
using RaftQueue.Harness;

namespace RaftQueue.Failover;

/// <summary>
/// Takes all the room that a node has for new work, until it is disposed: so many lease requests wait there for jobs of a queue that does not
/// exist. What finishes work has room of its own.
/// </summary>
internal sealed class Crowd : IDisposable
{
    private readonly List<Socket> _sockets = [];

    /// <exception cref="SocketException">The node does not answer.</exception>
    public Crowd(ClusterNode node, int room)
    {
        byte[] request = HttpSocket.Request(node.Address, "POST", "/v1/leases", null, """{"queues":["none"],"waitMs":60000}"""u8);
        for (int i = 0; i < room; i++)
        {
            var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
            _sockets.Add(socket);
            socket.Connect(node.Address.Host, node.Address.Port);
            socket.Send(request);
        }
    }

    /// <summary>Everybody leaves, and the node forgets their requests.</summary>
    public void Dispose()
    {
        foreach (Socket socket in _sockets) socket.Dispose();
    }
}
