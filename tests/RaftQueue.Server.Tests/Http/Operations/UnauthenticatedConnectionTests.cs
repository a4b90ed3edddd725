using System.Globalization;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Http;

/// <summary>Checks that a client without the token cannot make a node buffer many responses, or a large one.</summary>
public sealed class UnauthenticatedConnectionTests(AdminTokenTests.LockedNode locked) : IClassFixture<AdminTokenTests.LockedNode>
{
    private const string WithToken = $"Authorization: Bearer {AdminTokenTests.Token}\r\n";

    [Theory]
    [InlineData("GET /v1/queues", "", 1)]
    [InlineData("GET /v1/queues", "Authorization: Bearer wrong\r\n", 1)]
    [InlineData("GET /nothing", "", 1)]
    [InlineData("POST /", "Content-Length: 0\r\n", 1)]
    [InlineData("GET /healthz/live", "", 1)]
    [InlineData("GET /assets/app.js", "", 1)]
    [InlineData("GET /openapi/v1.json", "", 1)]
    [InlineData("GET /v1/queues", WithToken, 2)]
    [InlineData("GET /assets/app.js", WithToken, 2)]
    public async Task OnlyARequestWithTheTokenKeepsItsConnectionOpen(string request, string headers, int responses)
    {
        using RawConnection connection = await RawConnection.OpenAsync(locked.Node.Host.Address);
        string head = $"{request} HTTP/1.1\r\nHost: localhost\r\n{headers}";
        await connection.SendAsync(Encoding.ASCII.GetBytes($"{head}\r\n{head}Connection: close\r\n\r\n"));
        Assert.Equal(responses, (await connection.ReceiveAsync()).AsSpan().Count("\r\nDate: "));
    }

    [Fact]
    public async Task ALargePublicResponseIsSentThroughASmallSocketBuffer()
    {
        string document = Encoding.Latin1.GetString(await locked.Node.Http.GetByteArrayAsync("/openapi/v1.json"));
        using RawConnection connection = await RawConnection.OpenAsync(locked.Node.Host.Address, receiveBufferBytes: 4096);
        await connection.SendAsync("GET /openapi/v1.json HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"u8.ToArray());
        await connection.AwaitHeadAsync();
        Assert.InRange(UnsentBytes(locked.Node.Host.Address.Port, connection.LocalPort), 0, 48 * 1024);
        Assert.Equal(document, await connection.ReceiveAsync());
    }

    /// <summary>Returns the length of the kernel's send queue for the server's side of a loopback connection.</summary>
    private static int UnsentBytes(int serverPort, int clientPort)
    {
        string[] columns = File.ReadLines("/proc/net/tcp")
            .First(line => line.Contains($":{serverPort:X4} 0100007F:{clientPort:X4} ", StringComparison.Ordinal))
            .Split(' ', StringSplitOptions.RemoveEmptyEntries);
        return int.Parse(columns[4].Split(':')[0], NumberStyles.HexNumber, CultureInfo.InvariantCulture);
    }
}
