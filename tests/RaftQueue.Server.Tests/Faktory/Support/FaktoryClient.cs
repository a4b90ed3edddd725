using System.Globalization;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;

namespace RaftQueue.Faktory.Tests.Support;

/// <summary>A minimal Faktory client that sends raw lines and reads the responses.</summary>
internal sealed class FaktoryClient : IDisposable
{
    private readonly TcpClient _socket;
    private readonly Stream _stream;

    private FaktoryClient(TcpClient socket, Stream stream)
    {
        _socket = socket;
        _stream = new BufferedStream(stream);
    }

    /// <summary>Gets the JSON of the server's greeting, without the <c>+HI</c> prefix.</summary>
    public JsonNode Greeting { get; private set; } = new JsonObject();

    /// <summary>Connects and reads the greeting, without sending HELLO.</summary>
    /// <param name="certificate">The node's certificate, or null to connect without TLS.</param>
    public static async Task<FaktoryClient> DialAsync(string address, X509Certificate2? certificate = null)
    {
        int colon = address.LastIndexOf(':');
        var socket = new TcpClient { NoDelay = true };
        await socket.ConnectAsync(address[..colon], int.Parse(address[(colon + 1)..], CultureInfo.InvariantCulture));
        Stream stream = socket.GetStream();
        if (certificate is not null)
        {
            var secure = new SslStream(stream, leaveInnerStreamOpen: false, (_, presented, _, _) =>
                certificate.RawDataMemory.Span.SequenceEqual(presented!.GetRawCertData())
            );
            await secure.AuthenticateAsClientAsync("node1");
            stream = secure;
        }

        var client = new FaktoryClient(socket, stream);
        string hi = (await client.ReadAsync())!;
        Assert.StartsWith("+HI {", hi, StringComparison.Ordinal);
        client.Greeting = JsonNode.Parse(hi[4..])!;
        return client;
    }

    /// <summary>Connects and completes the HELLO handshake.</summary>
    /// <param name="worker">The worker id (wid), or null for a client that only pushes.</param>
    public static async Task<FaktoryClient> ConnectAsync(string address, string? worker = null, string? password = null)
    {
        FaktoryClient client = await DialAsync(address);
        var hello = new JsonObject { ["v"] = 2 };
        if (worker is not null)
            hello["wid"] = worker;
        if (password is not null)
            hello["pwdhash"] = client.Hash(password);
        Assert.Equal("+OK", await client.RequestAsync($"HELLO {hello.ToJsonString()}"));
        return client;
    }

    /// <summary>Hashes a password as the Faktory protocol specifies.</summary>
    public string Hash(string password)
    {
        byte[] hash = Encoding.UTF8.GetBytes(password + Greeting["s"]!.GetValue<string>());
        for (int i = Greeting["i"]!.GetValue<int>(); i > 0; i--)
            hash = SHA256.HashData(hash);
        return Convert.ToHexStringLower(hash);
    }

    public async Task<string?> RequestAsync(string line)
    {
        await WriteAsync($"{line}\r\n");
        return await ReadAsync();
    }

    public async Task WriteAsync(string text)
    {
        await _stream.WriteAsync(Encoding.UTF8.GetBytes(text));
        await _stream.FlushAsync();
    }

    public async Task PushAsync(string job) => Assert.Equal("+OK", await RequestAsync($"PUSH {job}"));

    /// <summary>Fetches the next job, or returns null if there is none.</summary>
    public async Task<JsonNode?> FetchAsync(params string[] queues)
    {
        string response = (await RequestAsync($"FETCH {string.Join(' ', queues)}"))!;
        if (response == "$-1")
            return null;
        Assert.StartsWith("{", response, StringComparison.Ordinal);
        return JsonNode.Parse(response);
    }

    /// <summary>Repeats FETCH until a job is available.</summary>
    public async Task<JsonNode> FetchSoonAsync(params string[] queues)
    {
        for (int i = 0; i < 15; i++)
        {
            if (await FetchAsync(queues) is { } job)
                return job;
        }

        throw new TimeoutException("No job was fetched in time.");
    }

    /// <summary>
    /// Reads one response: either a line including its type prefix, or the content of a bulk string. Returns null if the server
    /// has closed the connection.
    /// </summary>
    public async Task<string?> ReadAsync()
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(40));
        if (await ReadLineAsync(timeout.Token) is not { } line)
            return null;
        if (line[0] != '$' || line == "$-1")
            return line;
        byte[] text = new byte[int.Parse(line[1..], CultureInfo.InvariantCulture) + 2];
        await _stream.ReadExactlyAsync(text, timeout.Token);
        Assert.Equal("\r\n", Encoding.UTF8.GetString(text[^2..]));
        return Encoding.UTF8.GetString(text[..^2]);
    }

    /// <summary>Shuts down the sending side of the connection. Responses can still be read.</summary>
    public void EndSending() => _socket.Client.Shutdown(SocketShutdown.Send);

    /// <summary>Resets the connection, so that the server sees an error instead of the end of the stream.</summary>
    public void Reset() => _socket.Client.Close(timeout: 0);

    public void Dispose() => _socket.Dispose();

    private async Task<string?> ReadLineAsync(CancellationToken timeout)
    {
        var line = new List<byte>();
        byte[] next = new byte[1];
        try
        {
            while (await _stream.ReadAsync(next, timeout) == 1)
            {
                if (next[0] != '\n')
                    line.Add(next[0]);
                else
                    return Encoding.UTF8.GetString([.. line]).TrimEnd('\r');
            }
        }
        catch (IOException)
        {
            // The server closed the connection with input still unread. Treat that as the end of the stream.
        }

        return null;
    }
}
