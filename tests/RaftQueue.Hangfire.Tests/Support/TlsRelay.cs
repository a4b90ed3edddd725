using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace RaftQueue.Hangfire.Tests;

/// <summary>Serves a node over HTTPS under a host name, on two ports that a test can close separately.</summary>
internal sealed class TlsRelay : IDisposable
{
    private readonly X509Certificate2 _certificate = CreateCertificate();
    private readonly TcpListener[] _listeners = [new(IPAddress.Loopback, 0), new(IPAddress.Loopback, 0)];
    private readonly ConcurrentQueue<(TcpListener Listener, Socket Socket)> _accepted = new();

    public TlsRelay(Uri node)
    {
        foreach (TcpListener listener in _listeners)
        {
            listener.Start();
            _ = AcceptAsync(listener, node);
        }
    }

    public string CertificatePem => _certificate.ExportCertificatePem();

    public string[] Servers => [.. _listeners.Select(each => $"https://localhost:{((IPEndPoint)each.LocalEndpoint).Port}")];

    /// <summary>Closes the port that was used last, and all connections.</summary>
    public void FailOver()
    {
        _accepted.Last().Listener.Stop();
        CloseConnections();
    }

    public void Dispose()
    {
        Array.ForEach(_listeners, listener => listener.Dispose());
        CloseConnections();
        _certificate.Dispose();
    }

    private static X509Certificate2 CreateCertificate()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=localhost", key, HashAlgorithmName.SHA256);
        return request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
    }

    private void CloseConnections()
    {
        foreach ((_, Socket socket) in _accepted)
            socket.Dispose();
    }

    /// <summary>Ends with an exception when the listener is stopped.</summary>
    private async Task AcceptAsync(TcpListener listener, Uri node)
    {
        while (true)
        {
            Socket socket = await listener.AcceptSocketAsync();
            _accepted.Enqueue((listener, socket));
            _ = RelayAsync(socket, node);
        }
    }

    /// <summary>Ends when either side closes its connection.</summary>
    private async Task RelayAsync(Socket socket, Uri node)
    {
        await using var client = new SslStream(new NetworkStream(socket, ownsSocket: true));
        await client.AuthenticateAsServerAsync(_certificate);
        using var server = new TcpClient();
        await server.ConnectAsync(node.Host, node.Port);
        await Task.WhenAny(client.CopyToAsync(server.GetStream()), server.GetStream().CopyToAsync(client));
    }
}
