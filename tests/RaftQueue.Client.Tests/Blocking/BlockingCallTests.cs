using System.Net;
using System.Net.Sockets;
using System.Text;

namespace RaftQueue.Client.Tests;

/// <summary>Tests blocking calls against a server that sends given bytes, as proxies and failing nodes do.</summary>
public sealed class BlockingCallTests : IDisposable
{
    private const string Body = """{"name":"q"}""";
    private const string Plain = $"HTTP/1.1 200 OK\r\nContent-Length: 12\r\n\r\n{Body}";

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private int _connections;
    private int _requests;

    public void Dispose() => _listener.Dispose();

    [Theory]
    [InlineData(Plain, false)]
    [InlineData("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\n{\"\r\na\r\nname\":\"q\"}\r\n0\r\n\r\n", false)]
    [InlineData($"HTTP/1.1 100 Continue\r\n\r\n{Plain}", false)]
    [InlineData($"HTTP/1.1 200 OK\r\nconnection: close\r\nContent-Length: 12\r\n\r\n{Body}", true)]
    [InlineData($"HTTP/1.0 200 OK\r\n\r\n{Body}", true)]
    public void AResponseIsReadOnTheCallingThreadAndItsConnectionIsReusedIfItStaysOpen(string response, bool closes)
    {
        const int Calls = 50;
        using RaftQueueClient client = Serve(_ => (response, closes));
        for (int i = 0; i < Calls; i++)
            Assert.Equal("q", GetQueue(client).Name);
        Assert.Equal((Calls, closes ? Calls : 1), (_requests, _connections));
    }

    [Theory]
    [InlineData("")]
    [InlineData("HTTP/1.1 200 OK\r\nContent-")]
    [InlineData("HTTP/1.1 200 OK\r\nContent-Length: 12\r\n\r\n{")]
    [InlineData("SSH-2.0\r\n\r\n")]
    [InlineData("HTTP/1.1 502 Bad Gateway\r\n\r\n<html>")]
    [Trait("Category", "Long")]
    public void ABrokenResponseIsRetried(string response)
    {
        using RaftQueueClient client = Serve(request => request <= 40 ? (response, true) : (Plain, false));
        Assert.Equal("q", GetQueue(client).Name);
        Assert.Equal(41, _requests);
    }

    [Theory]
    [InlineData("")]
    [InlineData("HTTP/1.1 200 OK\r\nContent-Length: 12\r\n\r\n{")]
    public void AStalledResponseTimesOut(string response)
    {
        using RaftQueueClient client = Serve(_ => (response, false));
        Assert.ThrowsAny<OperationCanceledException>(() =>
            BlockingCalls.Run(timeout => client.Administration.GetQueueAsync("q", timeout), TimeSpan.FromMilliseconds(200))
        );
    }

    [Fact]
    public void ACancellationDoesNotCompleteABodyWithoutALength()
    {
        using var cancellation = new CancellationTokenSource();
        using RaftQueueClient client = Serve(_ =>
        {
            cancellation.CancelAfter(200);
            return ("HTTP/1.1 200 OK\r\n\r\n{", false);
        });
        Assert.ThrowsAny<OperationCanceledException>(() =>
            BlockingCalls.Run(() => client.Administration.GetQueueAsync("q", cancellation.Token))
        );
    }

    [Fact]
    public void AnEnqueueIsUnknownOnlyIfItWasSent()
    {
        using RaftQueueClient client = Serve(_ => ("", true), retryFor: TimeSpan.Zero);
        Assert.True(Enqueue().IsOutcomeUnknown);
        _listener.Stop();
        Assert.False(Enqueue().IsOutcomeUnknown);

        RaftQueueException Enqueue() =>
            Assert.Throws<RaftQueueException>(() => BlockingCalls.Run(() => client.EnqueueAsync("q", new NewJob())));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Category", "Long")]
    public async Task ARetryAfterATimeoutUsesANewConnection(bool isBlocking)
    {
        using var bothArrived = new Barrier(2);
        using RaftQueueClient unused = Serve(request =>
            (request > 3 || (request < 3 && bothArrived.SignalAndWait(60_000)) ? Plain : "", false)
        );
        using var api = new ApiClient(
            new()
            {
                Servers = [new Uri($"http://{_listener.LocalEndpoint}")],
                RequestTimeout = TimeSpan.FromSeconds(1),
                MaxRetryDuration = TimeSpan.FromMinutes(1),
            }
        );
        await Task.WhenAll(SendAsync(waitSeconds: 60), SendAsync(waitSeconds: 60));
        await SendAsync(waitSeconds: 0);
        Assert.True(_connections > 2);

        Task SendAsync(int waitSeconds)
        {
            var request = new ApiRequest(HttpMethod.Get, "q") { Wait = TimeSpan.FromSeconds(waitSeconds) };
            return isBlocking
                ? Task.Run(() => BlockingCalls.Run(() => api.SendAsync(request, default)))
                : api.SendAsync(request, default);
        }
    }

    private static QueueInfo GetQueue(RaftQueueClient client) =>
        BlockingCalls.Run(() =>
        {
            Task<QueueInfo?> call = client.Administration.GetQueueAsync("q");
            Assert.True(call.IsCompleted);
            return call;
        })!;

    private RaftQueueClient Serve(Func<int, (string Response, bool Closes)> respond, TimeSpan? retryFor = null)
    {
        _listener.Start();
        _ = Task.Run(async () =>
        {
            while (true)
                _ = RespondAsync(await _listener.AcceptTcpClientAsync(), respond);
        });
        return new RaftQueueClient(
            new RaftQueueClientOptions
            {
                Servers = [new Uri($"http://{_listener.LocalEndpoint}")],
                RequestTimeout = TimeSpan.FromMinutes(5),
                MaxRetryDuration = retryFor ?? TimeSpan.FromMinutes(1),
                MaxRetryDelay = TimeSpan.FromMilliseconds(2),
            }
        );
    }

    private async Task RespondAsync(TcpClient connection, Func<int, (string Response, bool Closes)> respond)
    {
        Interlocked.Increment(ref _connections);
        await Task.Yield(); // A response that blocks must not delay the next connection.
        using var reader = new StreamReader(connection.GetStream());
        while (await reader.ReadLineAsync() is { } line)
        {
            if (line.Length > 0)
                continue;
            (string response, bool closes) = respond(Interlocked.Increment(ref _requests));
            await reader.BaseStream.WriteAsync(Encoding.ASCII.GetBytes(response));
            if (closes)
                return;
        }
    }
}
