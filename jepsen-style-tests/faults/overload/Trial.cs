using System.Collections.Concurrent;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json.Nodes;
using RaftQueue.Harness;

namespace RaftQueue.Overload;

/// <summary>One run of a row: its three nodes, and every attempt to enqueue into <see cref="Workload.Queue"/>.</summary>
internal sealed class Trial : IDisposable
{
    public const double SmallQuotaCores = 0.08;
    public const double LargeQuotaCores = 0.5;

    private const string AdminToken = "the-token-of-this-cluster-alone";

    private readonly List<ConcurrentQueue<Attempt>> _ledgers = [];
    private readonly List<string> _targets = [];
    private readonly HttpClient _http;
    private int _targetCount;

    public Trial(Row row, Report report, string scratch, string groupPrefix, int run)
    {
        (Row, Report, Scratch) = (row, report, scratch);
        string folder = Directory.CreateDirectory($"{scratch}/{row.Name}-{run}").FullName;
        string settings = row.UsesTokens ? $"\"AdminToken\": \"{AdminToken}\"," : "";
        string scheme = row.UsesTls ? "https" : "http";
        int[] ids = [1, 2, 3];
        NodeEndpoints[] endpoints =
        [
            .. ids.Select(id => new NodeEndpoints("127.0.0.1", 8000 + id, 9000 + id) { Scheme = scheme }),
        ];
        Nodes =
        [
            .. ids.Select(id => new ThrottledNode(scratch, folder, $"{groupPrefix}-{id}", id, endpoints, settings) { Row = row }),
        ];
        var trust = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
        };
        trust.CustomTrustStore.ImportFromPemFile($"{scratch}/node.crt");
        Trust = row.UsesTls ? trust : null;
        _http = new HttpClient(new SocketsHttpHandler { SslOptions = { CertificateChainPolicy = trust } })
        {
            Timeout = TimeSpan.FromSeconds(15),
        };
        if (row.UsesTokens)
            _http.DefaultRequestHeaders.Authorization = new("Bearer", AdminToken);
    }

    public Row Row { get; }

    public Report Report { get; }

    public string Scratch { get; }

    public ThrottledNode[] Nodes { get; }

    /// <summary>Accepts the nodes' certificate. Null for plain HTTP.</summary>
    public X509ChainPolicy? Trust { get; }

    /// <summary>The targets of requests that were shed or timed out, which later requests repeat.</summary>
    public ConcurrentQueue<string> UnconfirmedTargets { get; } = [];

    public JsonNode Shard => Call("GET /v1/cluster")["shards"]![0]!;

    public bool HasLoggedOverload =>
        Nodes.Any(node => File.ReadAllText(node.LogFile).Contains("is overloaded", StringComparison.Ordinal));

    public void Start()
    {
        SetCores(LargeQuotaCores);
        foreach (ThrottledNode node in Nodes)
            node.Start();
        Settle();
        // SQS sends only to a queue that exists, and an empty one exists only while it has a setting.
        Call($"PUT /v1/queues/{Workload.Queue}", """{"onFull":"reject"}""");
        string jobs = $$"""{"jobs":[{{string.Join(',', Enumerable.Repeat(Row.Workload.Targets.Job, 1000))}}]}""";
        for (int i = 0; i < Row.Workload.Targets.Batches; i++)
            _targets.AddRange(Call("POST /v1/queues/targets/jobs", jobs)["jobs"]!.AsArray().Select(job => $"{job!["id"]}"));
    }

    /// <summary>Returns the id of the next of the <see cref="Workload.Targets"/>, or null if there are none.</summary>
    public string? NextTarget() =>
        _targets.Count == 0 ? null
        : UnconfirmedTargets.TryDequeue(out string? id) ? id
        : _targets[Interlocked.Increment(ref _targetCount) % _targets.Count];

    public void SetCores(double cores)
    {
        foreach (ThrottledNode node in Nodes)
            node.SetCores(cores);
    }

    /// <summary>Raises the quota, and waits until every node commits again, so that one phase does not affect the next.</summary>
    public void Settle()
    {
        SetCores(LargeQuotaCores);
        foreach (ThrottledNode node in Nodes.Where(node => node.IsRunning))
            Call("POST /v1/queues/settled/jobs", "{}", node);
    }

    /// <summary>Warms up the nodes, applies the row's quota, and returns the requests per second that they then serve.</summary>
    public double MeasureCapacity(RawCallers callers)
    {
        callers.Saturate(Row.Workload.Callers, seconds: 2);
        SetCores(Row.Cores);
        double capacity = callers.Saturate(Row.Workload.Callers, seconds: 8);
        Report.Measure("capacity in requests/s", capacity);
        return capacity;
    }

    public string? CreateToken(string name) =>
        Row.UsesTokens
            ? $"{Call("POST /v1/tokens", $$"""{"name":"{{name}}","roles":["enqueue"],"queues":["*"]}""")["token"]}"
            : null;

    public ConcurrentQueue<Attempt> NewLedger()
    {
        _ledgers.Add([]);
        return _ledgers[^1];
    }

    /// <summary>Sends a request such as "GET /v1/cluster". The status is 0 if there is no response.</summary>
    public async Task<(int Status, string Body)> SendAsync(ClusterNode node, string request, string? json = null)
    {
        string[] parts = request.Split(' ');
        using var message = new HttpRequestMessage(new HttpMethod(parts[0]), new Uri(node.Address, parts[1]));
        message.Content = json is null ? null : new StringContent(json, Encoding.UTF8, "application/json");
        try
        {
            using HttpResponseMessage response = await _http.SendAsync(message);
            return ((int)response.StatusCode, await response.Content.ReadAsStringAsync());
        }
        catch (Exception exception) when (exception is HttpRequestException or OperationCanceledException)
        {
            return (0, exception.Message);
        }
    }

    /// <summary>Repeats a request until it succeeds or is rejected as invalid.</summary>
    public JsonNode Call(string request, string? json = null, ClusterNode? node = null)
    {
        (int Status, string Body) response = (0, "");
        Clock.Until(() =>
            (response = SendAsync(node ?? Nodes.First(each => each.IsRunning), request, json).Result).Status is > 0 and < 500
        );
        return response.Status is 200 or 201 ? JsonNode.Parse(response.Body)! : throw new IOException($"{request}: {response}");
    }

    public void CheckJobs()
    {
        if (Row.Workload == Workload.Completions)
            Report.Check("no confirmed completion was repeated", _targetCount <= _targets.Count);
        int batch = Row.Workload.JobsPerRequest;
        if (batch == 0)
            return;
        Settle();
        // Linux keeps retransmitting the request of a caller that has given up, so jobs can still arrive during the listing.
        HashSet<string> names = [];
        long ready = 0;
        bool isStable = Clock.Until(() =>
        {
            ready = CountReady();
            names = [.. ListPayloads(batch > 1 ? "&type=first" : "")];
            return ready == CountReady();
        });
        ILookup<Outcome, string> attempts = _ledgers.SelectMany(each => each).ToLookup(each => each.Outcome, each => each.Name);
        (IEnumerable<string> confirmed, IEnumerable<string> rejected) = (attempts[Outcome.Confirmed], attempts[Outcome.Rejected]);
        Report.Check(
            $"all {confirmed.Count()} confirmed requests have their jobs",
            confirmed.Any() && names.IsSupersetOf(confirmed)
        );
        Report.Check($"none of {rejected.Count()} rejected requests has a job", !names.Overlaps(rejected));
        Report.Check("no request was applied twice or in part", isStable && ready == (long)names.Count * batch);

        long CountReady() => (long)Call($"GET /v1/queues/{Workload.Queue}")["counts"]!["ready"]!;
    }

    public void Dispose()
    {
        _http.Dispose();
        SetCores(LargeQuotaCores);
        foreach (ThrottledNode node in Nodes)
        {
            node.Dispose();
            if (Directory.Exists(node.DataDirectory))
                Directory.Delete(node.DataDirectory, recursive: true);
        }
    }

    private IEnumerable<string> ListPayloads(string filter)
    {
        for (string? cursor = ""; cursor is not null; )
        {
            JsonNode page = Call($"GET /v1/jobs?queue={Workload.Queue}&limit=1000&fields=payload{filter}{cursor}");
            foreach (JsonNode? job in page["jobs"]!.AsArray())
                yield return $"{job!["payload"]}";
            cursor = page["next"] is { } next ? $"&cursor={Uri.EscapeDataString($"{next}")}" : null;
        }
    }
}
