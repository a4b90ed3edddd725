using System.Security.Cryptography.X509Certificates;
using RaftQueue.Client;
using RaftQueue.Suites.Outbox;

namespace RaftQueue.Sweep;

/// <summary>The three nodes of a row, and its other processes. Clients connect to node 1, which is made the leader.</summary>
internal sealed class Site(Database database) : Sandbox
{
    private readonly Dictionary<string, object> _shared = [];
    private int[] _nodes = [];
    private string? _token;
    private X509Certificate2? _authority;

    public static int FaktoryPort { get; } = Scratch.FreePorts(3);

    /// <summary>The server that all rows share. Its first reset starts it.</summary>
    public Database Database => database;

    public Uri Url { get; private set; } = null!;

    public Api Api { get; private set; } = null!;

    public double NodesCpuUs => _nodes.Sum(CpuTime.Of);

    public RaftQueueClient Client => Once("client", () => new RaftQueueClient(
                new RaftQueueClientOptions
                {
                    Servers = [Url],
                    Token = _token,
                    CertificateAuthorities = _authority is null ? null : [_authority],
                }
            ));

    public async Task StartAsync(Row row)
    {
        var cluster = new Cluster(this);
        Url = new Uri($"{(row.Secure ? "https" : "http")}://127.0.0.1:{cluster.Port}");
        Variables["RAFTQUEUE_SERVER"] = Url.OriginalString;
        Variables["RaftQueue__Shards"] = $"{row.Shards}";
        _nodes = row.Secure
            ? StartSecure(cluster.Port)
            : [.. Cluster.Nodes.Select(cluster.Start("--faktory", $"{FaktoryPort}").ProcessOf)];
        Api = Once("admin", () => new Api(Url, _token, _authority));
        Eventually(() => MoveLeadersAsync(row.Shards).GetAwaiter().GetResult());
        if (!row.Secure)
            return;
        JsonNode created = await Api.PostAsync("tokens", "{'name':'sweep','roles':['read','enqueue','work'],'queues':['q*']}");
        Variables["RAFTQUEUE_TOKEN"] = _token = (string)created["token"]!;
        Api = Once("application", () => new Api(Url, _token, _authority));
    }

    /// <summary>Returns an object that the trials of the row share, and disposes of it with the site.</summary>
    public T Once<T>(string name, Func<T> create)
        where T : class
    {
        if (_shared.TryGetValue(name, out object? known))
            return (T)known;
        T created = create();
        if (created is IDisposable disposable)
            Defer(disposable.Dispose);
        _shared[name] = created;
        return created;
    }

    private async Task MoveLeadersAsync(int shards)
    {
        JsonNode moved = await Api.PostAsync("cluster/leader", "{'to':1}");
        Assert.Equal(Enumerable.Repeat<int?>(1, shards), moved["shards"]!.AsArray().Select(shard => (int?)shard!["leader"]));
    }

    // `raftqueue dev` has no TLS, so these nodes start from the files of `raftqueue init`.
    private int[] StartSecure(int port)
    {
        string files = Scratch.Path("cluster");
        Run($"raftqueue init 127.0.0.1 127.0.0.2 127.0.0.3 --dir {files} --port {port} --peer-port {port + 1}");
        _token = File.ReadAllText($"{files}/client/admin-token").Trim();
        _authority = X509CertificateLoader.LoadCertificateFromFile(Variables["RAFTQUEUE_CA"] = $"{files}/client/ca.crt");
        return [.. Cluster.Nodes.Select(node => Serve(node).Id)];

        ChildProcess Serve(int node) =>
            Start(
                $"""
                raftqueue serve --config {files}/node{node}/node.json --RaftQueue:DataDirectory={files}/data{node}
                --RaftQueue:Http=https://127.0.0.{node}:{port} --RaftQueue:Peer=127.0.0.{node}:{port + 1}
                """
            );
    }
}
