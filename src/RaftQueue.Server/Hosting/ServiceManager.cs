using System.Net.Sockets;
using System.Text;
using Microsoft.Extensions.Logging;
using RaftQueue.Server.Observability;

namespace RaftQueue.Server.Hosting;

/// <summary>Reports the node's state to systemd, for a unit with <c>Type=notify</c>; see sd_notify(3).</summary>
/// <param name="socketPath">The value of <c>NOTIFY_SOCKET</c>. Nothing is sent if it is null or empty.</param>
internal sealed class ServiceManager(string? socketPath, ILogger logger)
{
    private const int SendTimeoutMs = 5000;

    /// <summary>
    /// Reports that the node is listening. This does not wait for a majority, because the first node of a cluster has none.
    /// </summary>
    public void NotifyReady() => Notify("READY=1");

    public void NotifyStopping() => Notify("STOPPING=1");

    private void Notify(string state)
    {
        if (string.IsNullOrEmpty(socketPath))
            return;
        try
        {
            using var socket = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
            socket.SendTimeout = SendTimeoutMs;
            // A leading @ denotes the abstract namespace, in which a name begins with a null byte.
            socket.Connect(new UnixDomainSocketEndPoint(socketPath[0] == '@' ? $"\0{socketPath[1..]}" : socketPath));
            socket.Send(Encoding.ASCII.GetBytes(state));
        }
        catch (Exception exception) when (exception is SocketException or ArgumentException)
        {
            ServerLog.NotificationFailed(logger, state, socketPath, exception.Message);
        }
    }
}
