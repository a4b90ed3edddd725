using System.Net.Sockets;

namespace RaftQueue.Server.Tests.Support;

/// <summary>A TCP connection on which the test controls every byte that is sent.</summary>
internal sealed class RawConnection : IDisposable
{
    private readonly TcpClient _client;

    private readonly NetworkStream _stream;

    private RawConnection(TcpClient client)
    {
        _client = client;
        _stream = client.GetStream();
    }

    public int LocalPort => ((System.Net.IPEndPoint)_client.Client.LocalEndPoint!).Port;

    public static async Task<RawConnection> OpenAsync(Uri address, int? receiveBufferBytes = null)
    {
        var client = new TcpClient();
        if (receiveBufferBytes is { } bytes)
            client.ReceiveBufferSize = bytes;
        await client.ConnectAsync(address.Host, address.Port);
        return new RawConnection(client);
    }

    /// <summary>Opens a connection that stays busy, because the body of its request never arrives.</summary>
    public static async Task<RawConnection> BeginUploadAsync(Uri address)
    {
        RawConnection upload = await OpenAsync(address);
        const string Headers = "Host: localhost\r\nContent-Type: application/json\r\nContent-Length: 2";
        await upload.SendAsync(Encoding.ASCII.GetBytes($"POST /v1/queues/slow/jobs HTTP/1.1\r\n{Headers}\r\n\r\n"));
        return upload;
    }

    public async Task SendAsync(byte[] bytes)
    {
        try
        {
            await _stream.WriteAsync(bytes);
        }
        catch (IOException)
        {
            // The server has already responded and closed the connection. The response can still be read.
            Assert.True(bytes.Length > 0);
        }
    }

    public void EndSending() => _client.Client.Shutdown(SocketShutdown.Send);

    /// <summary>Waits for the headers of a response, which proves that the server has accepted this connection.</summary>
    public async Task AwaitHeadAsync()
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        byte[] next = new byte[1];
        for (string last = ""; !last.EndsWith("\r\n\r\n", StringComparison.Ordinal); last += (char)next[0])
            Assert.Equal(1, await _stream.ReadAsync(next, timeout.Token));
    }

    /// <summary>Returns everything received until the server closes or resets the connection. Times out after 30 s.</summary>
    public async Task<string> ReceiveAsync()
    {
        var text = new StringBuilder();
        byte[] buffer = new byte[8192];
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        try
        {
            while (true)
            {
                int count = await _stream.ReadAsync(buffer, timeout.Token);
                if (count == 0)
                    return text.ToString();
                text.Append(Encoding.Latin1.GetString(buffer, 0, count));
            }
        }
        catch (IOException)
        {
            // Treat a reset as the end of the stream.
            return text.ToString();
        }
    }

    public void Dispose()
    {
        _stream.Dispose();
        _client.Dispose();
    }
}
