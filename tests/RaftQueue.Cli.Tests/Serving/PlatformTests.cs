using System.Diagnostics;
using System.Net;
using System.Net.Http.Json;
using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;

namespace RaftQueue.Cli.Tests;

/// <summary>Tests what a service manager, a load balancer and a log collector observe of a node's process.</summary>
[Trait("Category", "Long")]
public sealed class PlatformTests : IDisposable
{
    private const string Token = "0123456789abcdef";
    private const string Timestamp = @"^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z";
    private const string LongDelay = "--RaftQueue:ShutdownDelayMs=600000";

    private readonly Scratch _scratch = new();
    private readonly int _port = Scratch.FreePorts(3);
    private readonly HttpClient _http = new();
    private readonly List<string> _log = [];
    private Process? _node;

    public void Dispose()
    {
        _node?.Kill();
        _node?.WaitForExit();
        _node?.Dispose();
        _http.Dispose();
        _scratch.Dispose();
    }

    [Theory]
    [InlineData("")]
    [InlineData("@")]
    public async Task SystemdIsNotifiedWithoutAMajority(string prefix)
    {
        string path = _scratch.Path("notify");
        using var systemd = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        systemd.Bind(new UnixDomainSocketEndPoint(prefix.Replace('@', '\0') + path));
        await StartAsync(
            new() { ["NOTIFY_SOCKET"] = prefix + path },
            "--RaftQueue:Members:1:Id=2",
            $"--RaftQueue:Members:1:Peer=127.0.0.1:{_port + 2}",
            "--RaftQueue:Members:1:Http=http://127.0.0.1:1"
        );
        Assert.Equal("READY=1", await ReceiveAsync());
        Assert.Equal(HttpStatusCode.ServiceUnavailable, await StatusAsync("/healthz/ready"));
        Run.Signal(_node!.Id, Run.SigTerm);
        Assert.Equal("STOPPING=1", await ReceiveAsync());

        async Task<string> ReceiveAsync()
        {
            byte[] buffer = new byte[64];
            return Encoding.ASCII.GetString(buffer, 0, await systemd.ReceiveAsync(buffer).WaitAsync(Run.DefaultTimeout));
        }
    }

    [Fact]
    public async Task AfterSigtermANodeIsUnreadyButServesUntilASecondSignal()
    {
        await StartAsync([], LongDelay, "--RaftQueue:ElectionTimeoutMs=30000");
        await Run.UntilAsync("the node is ready", async () => await StatusAsync("/healthz/ready") == HttpStatusCode.OK);
        Run.Signal(_node!.Id, Run.SigTerm);
        await ReadLogUntilAsync("ShutdownDelayMs");
        Assert.Equal(HttpStatusCode.ServiceUnavailable, await StatusAsync("/healthz/ready"));
        Run.Result health = await Run.ToEndAsync("health", $"{_http.BaseAddress}");
        Assert.StartsWith("not ready: Node 1 reports stopping: ", health.Output, StringComparison.Ordinal);
        using HttpResponseMessage enqueued = await _http.PostAsJsonAsync("/v1/queues/mail/jobs", new { payload = 1 });
        Assert.Equal((HttpStatusCode.Created, true), (enqueued.StatusCode, enqueued.Headers.ConnectionClose));
        Run.Signal(_node.Id, Run.SigTerm);
        await ReadLogUntilAsync("Stopped");
        Assert.Equal(0, await Run.ExitAsync(_node));
    }

    [Fact]
    public async Task OnlySigtermDelaysTheShutdown()
    {
        await StartAsync([], LongDelay, "--stop-with-input");
        _node!.StandardInput.Close();
        await ReadLogUntilAsync("Stopping");
        Assert.DoesNotContain(_log, line => line.Contains("ShutdownDelayMs", StringComparison.Ordinal));
    }

    [Fact]
    public async Task EachLogEntryIsOneLineWithATimestampAndRequestsAreNotLogged()
    {
        await StartAsync([], "--Logging:LogLevel:Default=Information", "--RaftQueue:ShutdownDelayMs=1");
        Assert.Equal(HttpStatusCode.OK, await StatusAsync("/healthz/live"));
        Run.Signal(_node!.Id, Run.SigTerm);
        await ReadLogUntilAsync("Stopped");
        Assert.All(_log, line => Assert.Matches($@"{Timestamp} (\w{{4}}: RaftQueue|warn: Microsoft\S*)\[\d+\] \S", line));
    }

    [Fact]
    public async Task AJsonLogEntryHasATimestamp()
    {
        await StartAsync([], "--Logging:Console:FormatterName=json");
        Assert.All(_log, line => Assert.Matches($"{Timestamp}$", (string?)JsonNode.Parse(line)!["Timestamp"]));
    }

    [Theory]
    [InlineData("", "grpc")]
    [InlineData("http/protobuf", "http/protobuf")]
    public async Task AFailedMetricsExportIsLoggedWithItsProtocol(string setting, string protocol)
    {
        await StartAsync(
            new()
            {
                ["OTEL_EXPORTER_OTLP_ENDPOINT"] = $"http://127.0.0.1:{_port}",
                ["OTEL_EXPORTER_OTLP_PROTOCOL"] = setting,
                ["OTEL_METRIC_EXPORT_INTERVAL"] = "2000",
            }
        );
        string expected = $"Metrics could not be exported to 127.0.0.1:{_port} with {protocol}";
        if (!_log.Exists(line => line.Contains(expected, StringComparison.Ordinal)))
            await ReadLogUntilAsync(expected);
    }

    [Fact]
    public async Task ACommandReadsItsTokenFromAFile()
    {
        string file = _scratch.Path("token");
        await File.WriteAllTextAsync(file, $"{Token}\n");
        await StartAsync([], $"--RaftQueue:AdminToken={Token}");
        string[] command = ["cluster", "--server", $"{_http.BaseAddress}"];
        await Run.UntilAsync("the node is ready", async () => await StatusAsync("/healthz/ready") == HttpStatusCode.OK);
        (await Run.ToEndAsync(new Dictionary<string, string> { ["RAFTQUEUE_TOKEN_FILE"] = file }, null, command)).Ok();
    }

    [Theory]
    [InlineData("", "RAFTQUEUE_TOKEN_FILE names a file that does not exist")]
    [InlineData(Token, "are both set")]
    public async Task ATokenFileErrorDoesNotShowTheToken(string token, string expected)
    {
        var environment = new Dictionary<string, string> { ["RAFTQUEUE_TOKEN_FILE"] = Token, ["RAFTQUEUE_TOKEN"] = token };
        Run.Result result = await Run.ToEndAsync(environment, null, "health", $"http://127.0.0.1:{_port}");
        Assert.Equal(2, result.Code);
        Assert.Contains(expected, result.Error, StringComparison.Ordinal);
        Assert.DoesNotContain(Token, result.Error, StringComparison.Ordinal);
    }

    private Task StartAsync(Dictionary<string, string> environment, params string[] arguments)
    {
        _http.BaseAddress = new Uri($"http://127.0.0.1:{_port}");
        _node = Run.Start(environment, ["serve", "--config", UsageTests.Config(_scratch, "platform", _port), .. arguments]);
        return ReadLogUntilAsync("Listening for HTTP");
    }

    private async Task<HttpStatusCode> StatusAsync(string path)
    {
        using HttpResponseMessage response = await _http.GetAsync(path);
        return response.StatusCode;
    }

    private async Task ReadLogUntilAsync(string text)
    {
        using var timeout = new CancellationTokenSource(Run.DefaultTimeout);
        while (await _node!.StandardOutput.ReadLineAsync(timeout.Token) is { } line)
        {
            _log.Add(line);
            if (line.Contains(text, StringComparison.Ordinal))
                return;
        }

        Assert.Fail($"The node exited without printing \"{text}\": {await _node.StandardError.ReadToEndAsync()}");
    }
}
