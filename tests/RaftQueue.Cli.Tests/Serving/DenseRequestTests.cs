using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace RaftQueue.Cli.Tests;

/// <summary>Sends bodies of the maximum size that consist of tiny items, four at a time, to a node with a small heap.</summary>
[Trait("Category", "Long")]
public sealed class DenseRequestTests : IAsyncLifetime, IDisposable
{
    private const int BodyBytes = 8_380_000;
    private const int Clients = 4;

    private readonly Scratch _scratch = new();
    private readonly int _port = Scratch.FreePorts(3);
    private readonly HttpClient _http = new();
    private Process? _node;

    public async Task InitializeAsync()
    {
        _http.BaseAddress = new Uri($"http://127.0.0.1:{_port}");
        string config = UsageTests.Config(_scratch, "dense", _port, settings => settings["Faktory"] = $"127.0.0.1:{_port + 2}");
        _node = Run.Start(
            new Dictionary<string, string> { ["DOTNET_GCHeapHardLimit"] = "10000000" },
            "serve",
            "--config",
            config
        );
        _ = _node.StandardOutput.ReadToEndAsync();
        await Run.UntilAsync("the node is ready", async () => (await Run.ToEndAsync("health", $"{_http.BaseAddress}")).Code == 0);
    }

    public Task DisposeAsync() => Task.CompletedTask;

    public void Dispose()
    {
        _node?.Kill();
        _node?.WaitForExit();
        _node?.Dispose();
        _http.Dispose();
        _scratch.Dispose();
    }

    [Theory]
    [InlineData("SendMessageBatch", """{"QueueUrl":"q","Entries":[""", "{},", "{}]}", "more than 250000 values")]
    [InlineData("ReceiveMessage", """{"QueueUrl":"q","AttributeNames":[""", "0,", "0]}", "more than 250000 values")]
    [InlineData("SendMessage", """{"QueueUrl":"q","a""", ".", "\":1}", "is not supported")]
    [InlineData("CreateQueue", """{"QueueName":"q","Attributes":{"RedrivePolicy":"[""", "0,", "0]\"}}", "8192 characters")]
    public Task AnSqsJsonRequestIsRejected(string action, string start, string item, string end, string error) =>
        AssertRejectedAsync("/", Dense(start, item, end), "application/x-amz-json-1.0", error, $"AmazonSQS.{action}");

    [Fact]
    public async Task AnSqsFormIsRejected()
    {
        const string type = "application/x-www-form-urlencoded";
        await AssertRejectedAsync("/", Dense("Action=SendMessage&", ".", "=1"), type, "Unknown parameter");
        string paths = string.Concat(Enumerable.Range(0, 49_000).Select(static index => $"&{index}.a.b.c.d.e.f.g=1"));
        await AssertRejectedAsync("/", $"Action=SendMessage{paths}", type, "too many fields");
    }

    [Theory]
    [InlineData("/v1/queues/q/jobs", """{"jobs":[""", "{},", "{}]}", "Must have 1 to 1000 items")]
    [InlineData("/v1/queues/q/jobs", """{"tags":[""", "\"t\",", "\"t\"]}", "Must have 0 to 100 items")]
    [InlineData("/v1/queues/q/jobs", """{"headers":{""", "\"\":0,", "\"\":0}}", "at most 32 headers")]
    [InlineData("/v1/leases", """{"queues":[""", "\"q\",", "\"q\"]}", "is listed twice")]
    public Task AnHttpRequestIsRejected(string path, string start, string item, string end, string error) =>
        AssertRejectedAsync(path, Dense(start, item, end), "application/json", error);

    [Theory]
    [InlineData("[", "{},", "{}]", "at most 10000 jobs")]
    [InlineData("""[{"jobtype":"t","args":[""", "0,", """0],"jid":"dense-01"}]""", "\"dense-01\":\"the job has")]
    public async Task AFaktoryBatchIsRejected(string start, string item, string end, string error)
    {
        byte[] lines = Encoding.ASCII.GetBytes($"HELLO {{\"v\":2}}\r\nPUSHB {Dense(start, item, end)}\r\nEND\r\n");
        await Task.WhenAll(Enumerable.Range(0, Clients).Select(_ => Run.UntilAsync("the batch is admitted", TryPushAsync)));

        async Task<bool> TryPushAsync()
        {
            using var client = new TcpClient();
            await client.ConnectAsync(IPAddress.Loopback, _port + 2);
            using var reader = new StreamReader(client.GetStream());
            await reader.BaseStream.WriteAsync(lines);
            string response = await reader.ReadToEndAsync().WaitAsync(Run.DefaultTimeout);
            if (response.Contains("retry later", StringComparison.Ordinal))
                return false;
            Assert.Contains(error, response, StringComparison.Ordinal);
            return true;
        }
    }

    private static string Dense(string start, string item, string end) =>
        new StringBuilder(start).Insert(start.Length, item, BodyBytes / item.Length).Append(end).ToString();

    private async Task AssertRejectedAsync(string path, string body, string type, string error, string? target = null)
    {
        await Task.WhenAll(Enumerable.Range(0, Clients).Select(_ => Run.UntilAsync("the request is admitted", TrySendAsync)));

        async Task<bool> TrySendAsync()
        {
            using var request = new HttpRequestMessage(HttpMethod.Post, path) { Content = new StringContent(body, null, type) };
            if (target is not null)
                request.Headers.Add("X-Amz-Target", target);
            using HttpResponseMessage response = await _http.SendAsync(request);
            if (response.StatusCode == HttpStatusCode.ServiceUnavailable)
                return false;
            Assert.Equal(HttpStatusCode.BadRequest, response.StatusCode);
            Assert.Contains(error, await response.Content.ReadAsStringAsync(), StringComparison.Ordinal);
            return true;
        }
    }
}
