using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace RaftQueue.Cli.Tests;

/// <summary>A fake server that reports a single-node cluster and responds to every other request with the same bytes.</summary>
internal sealed class FixedResponseServer : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);

    public FixedResponseServer(string response)
    {
        _listener.Start();
        _ = Task.Run(async () =>
        {
            while (true)
            {
                TcpClient connection = await _listener.AcceptTcpClientAsync();
                _ = Task.Run(() => RespondAsync(connection, response));
            }
        });
    }

    public string Address => $"http://{_listener.LocalEndpoint}/";

    /// <summary>The body of <c>GET /v1/cluster</c>, or null for a single node with one shard.</summary>
    public string? Cluster { get; set; }

    public void Dispose() => _listener.Dispose();

    private async Task RespondAsync(TcpClient connection, string fixedResponse)
    {
        string single = $$"""{"clusterId":"c","shards":[{"leader":1,"members":[{"id":1,"http":"{{Address}}"}]}]}""";
        using var reader = new StreamReader(connection.GetStream());
        while (await reader.ReadLineAsync() is { } request)
        {
            int length = 0;
            while (await reader.ReadLineAsync() is { Length: > 0 } header)
            {
                if (header.Split(':') is ["Content-Length", string value])
                    length = int.Parse(value, CultureInfo.InvariantCulture);
            }

            if (length > 0)
                await reader.ReadBlockAsync(new char[length]);
            string cluster = Cluster ?? single;
            string response = request.StartsWith("GET /v1/cluster", StringComparison.Ordinal)
                ? $"HTTP/1.1 200 OK\r\nContent-Length: {cluster.Length}\r\n\r\n{cluster}"
                : fixedResponse;
            await reader.BaseStream.WriteAsync(Encoding.ASCII.GetBytes(response));
            if (response.Contains("connection: close", StringComparison.OrdinalIgnoreCase))
                return;
        }
    }
}
