using System.Text;

namespace RaftQueue.Suites.Support;

/// <summary>
/// The cluster fixture: three nodes of <c>raftqueue dev</c> on free ports, which the sandbox's later commands use. The program is
/// the one in the directory <c>RAFTQUEUE_PUBLISHED</c>, or else the ordinary build.
/// </summary>
public sealed class Cluster
{
    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false });

    private readonly Sandbox _sandbox;
    private readonly string? _token;
    private ChildProcess? _dev;

    public Cluster(Sandbox sandbox, string? token = null)
    {
        (_sandbox, _token) = (sandbox, token);
        string directory = Environment.GetEnvironmentVariable("RAFTQUEUE_PUBLISHED") ?? sandbox.Build("src/RaftQueue");
        Program = Path.Combine(Sandbox.Root, directory, "raftqueue");
        sandbox.AddToPath(Path.GetDirectoryName(Program)!);
        (sandbox.Variables["RAFTQUEUE_SERVER"], sandbox.Variables["RAFTQUEUE_TOKEN"]) = (Servers, token);
    }

    public static IReadOnlyList<int> Nodes { get; } = [1, 2, 3];

    public string Program { get; }

    /// <summary>The first of three HTTP ports, which three peer ports follow.</summary>
    public int Port { get; } = Scratch.FreePorts(6);

    public string DataDirectory => _sandbox.Scratch.Path($"data-{Port}");

    public string Servers => string.Join(',', Nodes.Select(UrlOf));

    public Cluster Start(params string[] options) => StartWith("raftqueue", options);

    /// <summary>Starts the nodes with the given executable, such as that of an earlier release.</summary>
    public Cluster StartWith(string program, params string[] options)
    {
        string[] token = _token is null ? [] : ["--token", _token];
        _dev = _sandbox.Start($"{program} dev --port {Port} --peer-port {Port + 3} --data {DataDirectory} {token} {options}");
        WaitUntilReady();
        return this;
    }

    public void WaitUntilReady() =>
        Sandbox.Eventually(() => Assert.All(Nodes, node => Assert.Equal(200, Send("/healthz/ready", node: node).Status)));

    /// <summary>Stops all nodes, which must shut down cleanly.</summary>
    public void Stop() => Assert.Equal(0, _dev!.Stop());

    public int ProcessOf(int node) =>
        int.Parse(
            _dev!.Log.Split('\n').Last(line => line.StartsWith($"node {node}  process ", StringComparison.Ordinal)).Split(' ')[^1]
        );

    public void KillLeader() =>
        Sandbox.Eventually(() =>
        {
            int? leader = (int?)Call("/v1/cluster")["shards"]![0]!["leader"];
            ChildProcess.Signal(ProcessOf(Assert.NotNull(leader)), "KILL");
        });

    /// <summary>Sends a GET, or a POST if there is a body.</summary>
    public (int Status, string Body, TimeSpan? RetryAfter) Send(string path, string? body = null, int node = 1)
    {
        using var request = new HttpRequestMessage(body is null ? HttpMethod.Get : HttpMethod.Post, UrlOf(node) + path);
        request.Content = body is null ? null : new StringContent(body, Encoding.UTF8, "application/json");
        request.Headers.Authorization = _token is null ? null : new("Bearer", _token);
        using HttpResponseMessage response = Http.Send(request);
        using var reader = new StreamReader(response.Content.ReadAsStream());
        return ((int)response.StatusCode, reader.ReadToEnd(), response.Headers.RetryAfter?.Delta);
    }

    /// <summary>Sends a request that must succeed.</summary>
    public JsonNode Call(string path, string? body = null, int node = 1)
    {
        (int status, string text, _) = Send(path, body, node);
        Assert.True(status < 300, $"{path} returned {status}: {text}");
        return JsonNode.Parse(text)!;
    }

    /// <summary>Returns a queue's jobs in enqueue order.</summary>
    public JsonNode[] Jobs(string queue, params string[] options) =>
        [
            .. _sandbox
                .Start($"raftqueue jobs {queue} --limit 100000 --json {options}")
                .AssertExit(0)
                .Output.Select(line => JsonNode.Parse(line)!),
        ];

    /// <summary>Leases jobs for an hour, and returns their tokens.</summary>
    public string[] Lease(string queue, int maxJobs)
    {
        JsonNode leased = Call(
            "/v1/leases",
            $$"""{"queues":["{{queue}}"],"maxJobs":{{maxJobs}},"leaseMs":3600000,"waitMs":20000}"""
        );
        return [.. leased["jobs"]!.AsArray().Select(job => (string)job!["lease"]!["token"]!)];
    }

    /// <summary>Sends an ack, nack, extend or release that must be accepted. Each further member begins with a comma.</summary>
    public void CallLease(string verb, string token, string members = "", int node = 1)
    {
        JsonNode response = Call($"/v1/leases/{verb}", $$"""{"{{verb}}s":[{"token":"{{token}}"{{members}}}]}""", node);
        Assert.Equal("ok", (string?)response["results"]![0]!["status"]);
    }

    private string UrlOf(int node) => $"http://127.0.0.1:{Port + node - 1}";
}
