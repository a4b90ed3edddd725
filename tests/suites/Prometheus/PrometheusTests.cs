using System.Text.RegularExpressions;

namespace RaftQueue.Suites.Prometheus;

/// <summary>
/// Tests the alert rules, the scrape configuration, the Grafana dashboard and the KEDA guide with a real Prometheus and three
/// nodes that use TLS and tokens.
/// </summary>
[Suite("prometheus", Tier.All)]
public sealed class PrometheusTests(ITestOutputHelper output) : SuiteTest(output)
{
    private const string Folder = "tests/integration/prometheus";
    private const string Token = "the-admin-token-of-the-monitored-cluster";
    private const string DeadJob = """{"state":"dead","error":"invalid"}""";

    private readonly int _port = Scratch.FreePorts(1);
    private readonly Dictionary<int, ChildProcess> _nodes = [];
    private Cluster _cluster = null!;

    public static TheoryData<string> RuleTests =>
        [.. Directory.GetFiles(Path.Combine(Root, Folder), "*.test.yml").Select(path => Path.GetFileName(path))];

    [Theory]
    [MemberData(nameof(RuleTests))]
    public void TheRulesPassTheirUnitTests(string file) => Run($"promtool test rules {Folder}/{file}");

    [Fact]
    public void TheKedaQueryCountsTheJobsThatNeedWorkers()
    {
        string query = ReadSource("docs/operations/keda.md").Split("query: |\n")[1].Split("```")[0];
        StartAll();
        Run($"raftqueue enqueue mail -", "1\n2\n3\n");
        Run($"raftqueue enqueue mail 4 --delay 1d");
        Run($"raftqueue enqueue waiting 1");
        Post("/v1/queues/mail/jobs", DeadJob);
        Post("/v1/leases", """{"queues":["mail"],"leaseMs":3600000}""");
        const string OnAllNodes = """count(raftqueue_queue_jobs{queue="mail", state="leased"} == 1) == 3""";
        Returns($"({query}) == 3 and on () count({query}) == 1 and on () {OnAllNodes}");

        Run($"raftqueue queues delete mail --force");
        Returns($$"""({{query}}) == 0 unless on () raftqueue_queue_jobs{queue="mail"}""");

        // Without a ready node, the query returns nothing rather than a stale count.
        _nodes[2].Stop("KILL");
        _nodes[3].Stop("KILL");
        query = query.Replace("mail", "waiting", StringComparison.Ordinal);
        Returns($$"""raftqueue_queue_jobs{queue="waiting"} unless on () ({{query}})""");
    }

    [Fact]
    public void TheRulesRunbooksAndDashboardMatchARealCluster()
    {
        StartAll();
        Run($"raftqueue enqueue waiting 1");
        Run($"raftqueue enqueue ordered - --group ada", "1\n2\n");
        Run($"raftqueue queues set waiting --max-jobs 2");
        Run($"raftqueue schedules set blocked --every 1s --overlap skip --queue waiting");
        Post("/v1/queues/failing/jobs", DeadJob);
        Run($"raftqueue schedules set steady --every 1s --queue steady");
        Run($"raftqueue quotas set wait* --max-queues 1 --max-bytes 1GiB");
        Run($"raftqueue backup {Scratch.Path("backup.rq")}");
        Start($"raftqueue work steady -- true");

        Check("commands", _cluster.Program);
        Assert.All(["tested", "runbooks", "metrics", "dashboard", "evaluated", "bounds"], name => Check(name));
        Assert.All(["QueueDelayed", "GroupBlocked", "QueueNearlyFull", "DeadJobs", "ScheduleStopped"], alert =>
            Returns(Firing(alert))
        );
        Assert.All(["CapacityLow", "CapacityReached", "QuotaNearlyFull", "QuotaFull"], alert => Returns(Firing(alert)));
        Returns($"count({Firing("CertificateExpiring")}) == 6");
    }

    [Fact]
    public void AKilledOrFrozenNodeIsNamed()
    {
        StartAll();
        string redundant = $"min(raftqueue_shard_voters_reachable) == 3 and sum(up) == 3 unless on () {Firing("RedundancyLost")}";
        Returns(redundant);
        _nodes[3].Stop("KILL");
        Returns(Firing("RedundancyLost"));
        Returns($$"""{{Firing("NodeDown")}} and on (instance) up{instance="{{AddressOf(3)}}"}""");
        StartNode(3);
        Returns(redundant);
        Returns("""raftqueue_peer_reconnections_total{node_id="3"} > 0""");
        _nodes[2].Signal("STOP");
        Returns("""raftqueue_member_problem{node_id="2", reason="silent"} == 1""");
        Eventually(() => Assert.Matches("(?m)^ +2 +voter .* silent", Run($"raftqueue cluster")));
    }

    // Installing Debian's packages would start a service, so they are only unpacked.
    protected override void SetUp()
    {
        Require("curl openssl python3");
        string unpacked = Directory.CreateDirectory(Path.Combine(Root, "out/tools/prometheus")).FullName;
        AddToPath($"{unpacked}/debian/usr/bin");
        foreach (string program in ((string[])["prometheus", "promtool"]).Where(program => !Has(program)))
            Run($"scratch={unpacked} bash -c {$". tests/scripts/debian.sh && unpack_package {program}"}");
    }

    private static string Firing(string alert) =>
        $$"""ALERTS{alertname="RaftQueue{{alert}}", alertstate="firing", raftqueue_cluster="production"}""";

    private void Check(params string[] arguments) =>
        Eventually(() => Run($"python3 {Folder}/checks.py http://127.0.0.1:{_port} {arguments}"));

    private void Returns(string query) => Check("returns", query);

    private string AddressOf(int node) => $"127.0.0.1:{_cluster.Port + node - 1}";

    private void Post(string path, string body) =>
        Run(
            $"""
            curl -fsS --retry 10 --noproxy * --cacert {Scratch.Path("ca.crt")} --oauth2-bearer {Token}
            --json {body} https://{AddressOf(1)}{path}
            """
        );

    private void StartAll()
    {
        _cluster = new Cluster(this, Token);
        (Variables["RAFTQUEUE_SERVER"], Variables["RAFTQUEUE_CA"]) = ($"https://{AddressOf(1)}", Scratch.Path("ca.crt"));
        string[] request =
        [
            "env",
            "-C",
            Scratch.Directory,
            .. "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes".Split(' '),
        ];
        Run($"{request} -days 365 -subj /CN=authority -keyout ca.key -out ca.crt");
        Run(
            $"""
            {request} -days 7 -subj /CN=node -CA ca.crt -CAkey ca.key -keyout node.key -out node.crt
            -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=critical,CA:FALSE
            """
        );
        foreach (int node in Cluster.Nodes)
            StartNode(node);
        foreach (int node in Cluster.Nodes)
            Eventually(() => Run($"raftqueue health https://{AddressOf(node)}"));
        Write("raftqueue.token", Run($"raftqueue tokens create prometheus --role metrics"));

        // Only the addresses, the waiting times and the age thresholds differ from the examples.
        string targets = string.Join(", ", Cluster.Nodes.Select(node => $"\"{AddressOf(node)}\""));
        Copy("alerts.yml", ("^( *for:).*", "$1 1s"), (@"> \d+ \* 60$", "> 1"));
        string file = Copy(
            "prometheus.yml",
            ("(targets:).*", $"$1 [{targets}]"),
            ("(scrape_interval:).*", "$1 2s"),
            ("(evaluation_interval:).*", "$1 500ms")
        );
        Start(
            $"prometheus --config.file={file} --storage.tsdb.path={Scratch.Path("tsdb")} --web.listen-address=127.0.0.1:{_port}"
        );
        Returns("sum(up) == 3");
    }

    private string Copy(string name, params (string Pattern, string Replacement)[] changes)
    {
        string text = ReadSource($"cluster-config/prometheus/{name}");
        foreach ((string pattern, string replacement) in changes)
            text = Regex.Replace(text, pattern, replacement, RegexOptions.Multiline | RegexOptions.NonBacktracking);
        return Write(name, text);
    }

    private void StartNode(int node)
    {
        (string certificate, string key, string authority) = (
            Scratch.Path("node.crt"),
            Scratch.Path("node.key"),
            Scratch.Path("ca.crt")
        );
        string settings = $$"""
            {
              "Kestrel": { "Certificates": { "Default": { "Path": "{{certificate}}", "KeyPath": "{{key}}" } } },
              "RaftQueue": {
                "ClusterId": "monitored", "NodeId": {{node}}, "DataDirectory": "{{Scratch.Path($"data{node}")}}",
                "AdminToken": "{{Token}}", {{Addresses(node)}}, "ElectionTimeoutMs": 2000, "MaxQueues": 4,
                "PeerTls": { "Certificate": "{{certificate}}", "Key": "{{key}}", "CertificateAuthority": "{{authority}}" },
                "Members": [{ "Id": 1, {{Addresses(1)}} }, { "Id": 2, {{Addresses(2)}} }, { "Id": 3, {{Addresses(3)}} }]
              }
            }
            """;
        _nodes[node] = Start($"raftqueue serve --config {Write($"node{node}.json", settings)}");

        string Addresses(int id) => $"\"Http\": \"https://{AddressOf(id)}\", \"Peer\": \"127.0.0.1:{_cluster.Port + 2 + id}\"";
    }
}
