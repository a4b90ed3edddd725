using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using RaftQueue.Bench;
using RaftQueue.Client;
using RaftQueue.Client.Administration;
using RaftQueue.Client.Leases;
using RaftQueue.Harness;

namespace RaftQueue.Memory;

/// <summary>One team opens 2,000 connections that request large responses and read nothing, while another team works.</summary>
internal sealed class UnreadResponses(ClusterNode node, Verdict verdict) : IDisposable
{
    public const string AdminToken = "the-admin-token-of-the-memory-suite";

    private const int Connections = 2_000;
    private const int JobsToLease = 600;

    private static readonly NewJob LargeJob = new() { Payload = JsonText.FromString(new string('x', 1_000_000)) };
    private static readonly TokenRole[] Roles = [TokenRole.Enqueue, TokenRole.Work, TokenRole.Read, TokenRole.Operate];

    private readonly List<Socket> _sockets = [];

    /// <summary>The most that the kernel has held in the node's send queues, which a container's limit also counts.</summary>
    public long PeakSocketMiB { get; private set; }

    public async Task RunAsync(TimeSpan duration)
    {
        using RaftQueueClient admin = Connect(AdminToken);
        string secret = (
            await admin.Administration.CreateTokenAsync(new NewToken("a", Roles, ["a-*"]) { Payloads = true })
        ).Secret;
        using RaftQueueClient hostile = Connect(secret);
        using RaftQueueClient other = Connect(
            (await admin.Administration.CreateTokenAsync(new NewToken("b", Roles, ["b-*"]) { Payloads = true })).Secret
        );
        string read = (await hostile.EnqueueAsync("a-read", LargeJob)).Id;
        string awaited = (await hostile.EnqueueAsync("a-awaited", LargeJob)).Id;
        await hostile.EnqueueAsync("a-running", new NewJob());
        JobInfo running = (
            await hostile.Leases.LeaseAsync(new LeaseRequest(["a-running"]) { LeaseDuration = TimeSpan.FromHours(1) })
        )[0];
        await hostile.Administration.PauseQueueAsync("a-leased");
        for (int i = 0; i < JobsToLease; i += 6)
            await hostile.EnqueueManyAsync("a-leased", [.. Enumerable.Repeat(LargeJob, 6)]);

        await OpenAsync([
            Request("GET", $"/v1/jobs/{awaited}?waitMs=60000"),
            Request("POST", "/v1/leases", """{"queues":["a-leased"],"maxJobs":8,"waitMs":60000}"""),
            Request("GET", $"/v1/jobs/{read}"),
            Request("GET", "/v1/jobs?queue=a-leased"),
        ]);

        // All long polls wake together.
        await admin.CancelAsync(awaited);
        await admin.Administration.ResumeQueueAsync("a-leased");
        await WorkAsync(other, duration);
        verdict.Check(
            "the first team can still ack",
            (await hostile.Leases.AckAsync(running.Lease!.Token!)).Status == LeaseStatus.Ok
        );
        using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        while (!_sockets.Exists(IsReset) && !patience.IsCancellationRequested)
            await WorkAsync(other, TimeSpan.FromSeconds(5));
        verdict.Check("clients that do not read are disconnected", _sockets.Exists(IsReset));

        byte[] Request(string method, string path, string body = "") =>
            HttpSocket.Request(node.Address, method, path, secret, Encoding.ASCII.GetBytes(body));
    }

    public void Dispose() => _sockets.ForEach(socket => socket.Dispose());

    private static bool IsReset(Socket socket) => socket.Poll(0, SelectMode.SelectError);

    /// <summary>The client does not retry, so every rejection fails the test.</summary>
    private RaftQueueClient Connect(string token) =>
        new(
            new RaftQueueClientOptions
            {
                Servers = [node.Address],
                Token = token,
                MaxRetryDuration = TimeSpan.Zero,
                MaxWorkerRetryDuration = TimeSpan.Zero,
            }
        );

    private async Task OpenAsync(byte[][] requests)
    {
        for (int i = 0; i < Connections; i++)
        {
            _sockets.Add(new Socket(SocketType.Stream, ProtocolType.Tcp) { ReceiveBufferSize = 4096 });
            await _sockets[i].ConnectAsync(IPAddress.Loopback, node.Address.Port);

            // The requests are pipelined, so that even large socket buffers cannot hold all responses.
            await _sockets[i]
                .SendAsync(Enumerable.Repeat(requests[i % requests.Length], 20).SelectMany(bytes => bytes).ToArray());
        }
    }

    private async Task WorkAsync(RaftQueueClient client, TimeSpan duration)
    {
        using var end = new CancellationTokenSource(duration);
        int jobs = 0;
        for (; !end.IsCancellationRequested; jobs++)
        {
            string id = (await client.EnqueueAsync("b-jobs", LargeJob)).Id;
            if (
                (await client.GetJobAsync(id))?.Payload != LargeJob.Payload
                || await client.Leases.LeaseAsync(new LeaseRequest(["b-jobs"])) is not [{ } job]
                || (await client.Leases.AckAsync(job.Lease!.Token!)).Status != LeaseStatus.Ok
            )
                throw new IOException("The other team was not served.");
            PeakSocketMiB = Math.Max(PeakSocketMiB, QueuedBytes() >> 20);
            await Task.Delay(100, CancellationToken.None);
        }

        Console.WriteLine($"  the other team enqueued, read, leased and acked {jobs} jobs of 1 MB");
    }

    private long QueuedBytes() =>
        File.ReadLines("/proc/net/tcp")
            .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            .Where(fields => fields[1].EndsWith($":{node.Address.Port:X4}", StringComparison.Ordinal))
            .Sum(fields => long.Parse(fields[4].Split(':')[0], NumberStyles.HexNumber, CultureInfo.InvariantCulture));
}
