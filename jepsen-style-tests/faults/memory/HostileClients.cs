using System.Net;
using System.Net.Sockets;
using System.Text;
using RaftQueue.Bench;
using RaftQueue.Client;
using RaftQueue.Harness;

namespace RaftQueue.Memory;

/// <summary>Opens more connections than the nodes accept, all of them abusive, and reconnects when a node closes one.</summary>
internal sealed class HostileClients(IReadOnlyList<ClusterNode> nodes)
{
    private const int PerNode = 3_300;

    // Each node's connections are numbered and assigned a behavior by range. These are the exclusive upper bounds of the ranges;
    // the remaining connections are idle.
    private const int SlowHeads = 700;
    private const int SlowBodies = SlowHeads + 900;
    private const int LargeBodies = SlowBodies + 20;
    private const int UnreadReplies = LargeBodies + 100;

    /// <summary>The number of trailing bytes of a slow request, which trickle in over ten seconds.</summary>
    private const int TrickledBytes = 5_000;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan ReconnectDelay = TimeSpan.FromSeconds(3);

    private readonly byte[] _head = Encoding.ASCII.GetBytes(
        $"GET / HTTP/1.1\r\nHost: {nodes[0].Address.Authority}\r\nX: {new string('x', 5000)}"
    );
    private readonly byte[] _shortBody = Enqueue(nodes[0], 60_000);
    private readonly byte[] _longBody = Enqueue(nodes[0], 1_040_000, jobs: 8);
    private byte[] _reads = [];
    private int _opened;
    private int _closed;

    /// <summary>Keeps the abusive connections open until the token is canceled.</summary>
    /// <exception cref="IOException">The machine does not allow this many connections.</exception>
    public async Task RunAsync(CancellationToken end)
    {
        using var client = new RaftQueueClient(nodes[0].Address);
        EnqueuedJob job = await client.EnqueueAsync(
            "unread",
            new NewJob { Payload = JsonText.FromString(new string('x', 1_000_000)) },
            cancellationToken: end
        );
        _reads =
        [
            .. Enumerable
                .Repeat(HttpSocket.Request(nodes[0].Address, "GET", $"/v1/jobs/{job.Id}", null, []), 20)
                .SelectMany(static read => read),
        ];
        var all = new List<Task>();
        for (int number = 0; number < PerNode * nodes.Count; number++)
        {
            all.Add(StayConnectedAsync(nodes[number % nodes.Count].Address.Port, number / nodes.Count, end));

            // Pace the connections. A listener drops most of them if thousands arrive together, and TCP takes seconds to retry.
            if (number % 100 == 0)
                await Task.Delay(10, CancellationToken.None);
        }

        await Task.WhenAll(all);
        if (_opened < PerNode)
            throw new IOException($"Only {_opened} hostile connections could be opened.");
    }

    public override string ToString() => $"{_opened:N0} connections, {_closed:N0} of them rejected or closed by the nodes";

    private static byte[] Enqueue(ClusterNode node, int payloadBytes, int jobs = 1)
    {
        string job = $$"""{"payload":"{{new string('x', payloadBytes)}}"}""";
        byte[] body = Encoding.ASCII.GetBytes($$"""{"jobs":[{{string.Join(',', Enumerable.Repeat(job, jobs))}}]}""");
        return HttpSocket.Request(node.Address, "POST", "/v1/queues/hostile/jobs", null, body);
    }

    private async Task StayConnectedAsync(int port, int number, CancellationToken end)
    {
        while (!end.IsCancellationRequested)
        {
            // The tiny receive buffer keeps responses queued on the node. Closing with a reset frees the local port immediately.
            using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp)
            {
                ReceiveBufferSize = 4096,
                LingerState = new LingerOption(true, 0),
            };
            try
            {
                await socket.ConnectAsync(IPAddress.Loopback, port, end);
                Interlocked.Increment(ref _opened);
                await ActAsync(socket, number, end);
            }
            catch (SocketException)
            {
                Interlocked.Increment(ref _closed);
                await Task.Delay(ReconnectDelay, CancellationToken.None);
            }
            catch (OperationCanceledException) when (end.IsCancellationRequested)
            {
                return;
            }
        }
    }

    private async Task ActAsync(Socket socket, int number, CancellationToken end)
    {
        if (number < SlowHeads)
            await TrickleAsync(socket, _head, end);
        else if (number < SlowBodies)
            await TrickleAsync(socket, _shortBody, end);
        else if (number < LargeBodies)
            await SendAsync(socket, _longBody, end);
        else if (number < UnreadReplies)
        {
            await SendAsync(socket, _reads, end);
            await Task.Delay(Timeout.Infinite, end);
        }

        // Read any response until the node closes the connection.
        while (await socket.ReceiveAsync(new byte[1024], end) > 0) { }
        throw new SocketException((int)SocketError.ConnectionReset);
    }

    private static async Task TrickleAsync(Socket socket, byte[] request, CancellationToken end)
    {
        await SendAsync(socket, request.AsMemory(..^TrickledBytes), end);
        for (int late = TrickledBytes; late > 0; late -= TrickledBytes / 20)
        {
            await Task.Delay(Pause, end);
            await SendAsync(socket, request.AsMemory(^late..)[..(TrickledBytes / 20)], end);
        }
    }

    private static async Task SendAsync(Socket socket, ReadOnlyMemory<byte> request, CancellationToken end)
    {
        while (!request.IsEmpty)
            request = request[await socket.SendAsync(request, end)..];
    }
}
