using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using RaftQueue.Server.Hosting;

namespace RaftQueue.Embedded;

/// <summary>
/// A random loopback port, which is reserved so that the client can be created before the node starts. It requires a generated
/// token, because any local process could otherwise enqueue jobs.
/// </summary>
internal sealed class NodeEndpoint : IDisposable
{
    public NodeEndpoint()
    {
        Socket.Listen(); // Until then, another socket could bind the same port.
        Address = new Uri($"http://{Socket.LocalEndPoint}");
    }

    public Socket Socket { get; } = WebHosting.CreateListenSocket(new IPEndPoint(IPAddress.Loopback, port: 0));

    public Uri Address { get; }

    public string Token { get; } = RandomNumberGenerator.GetHexString(64);

    public void Dispose() => Socket.Dispose();
}
