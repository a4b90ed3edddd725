using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;

namespace RaftQueue.TestKit.Nodes;

/// <summary>Runs <c>raftqueue dev</c> with three nodes in a temporary directory.</summary>
public class LocalCluster : IAsyncLifetime
{
    private readonly Scratch _scratch = new();
    private readonly ConcurrentQueue<string> _output = new();
    private readonly int _port = Scratch.FreePorts(6);
    private Process? _dev;
    private Task _reading = Task.CompletedTask;

    public string Data => _scratch.Path("data");

    /// <summary>Whether a node that exits is restarted.</summary>
    public bool Restarts { get; init; } = true;

    /// <summary>Additional environment variables for the nodes.</summary>
    public IReadOnlyDictionary<string, string>? Settings { get; init; }

    /// <summary>The access token, or null to allow anonymous access.</summary>
    public string? Token { get; init; }

    public string DevArguments =>
        $"dev --port {_port} --peer-port {_port + 3} --data "
        + $"{Data}{(Restarts ? " --restart" : "")}{(Token is null ? "" : $" --token {Token}")}";

    /// <summary>The process that supervises the nodes.</summary>
    public Process Dev => _dev ?? throw new InvalidOperationException("The cluster is not running.");

    public IReadOnlyDictionary<string, string> Environment =>
        new Dictionary<string, string>
        {
            ["RAFTQUEUE_SERVER"] = string.Join(',', Enumerable.Range(_port, 3).Select(port => $"http://127.0.0.1:{port}")),
            ["RAFTQUEUE_TOKEN"] = Token ?? "",
        };

    public Uri Http(int node) => new($"http://127.0.0.1:{_port + node - 1}/");

    public Task InitializeAsync() => StartAsync();

    public async Task DisposeAsync()
    {
        if (_dev is { HasExited: false })
            await StopAsync();
        _dev?.Dispose();
        _scratch.Dispose();
    }

    public async Task StartAsync()
    {
        _output.Clear();
        _dev = Run.Start(Settings, DevArguments.Split(' '));
        _reading = ReadAsync(_dev.StandardOutput);
        _ = ReadAsync(_dev.StandardError);
        await Run.UntilAsync("all nodes are ready", () =>
        {
            Assert.False(_dev.HasExited, string.Join('\n', _output));
            return Task.FromResult(_output.Contains("3 nodes ready"));
        });
    }

    public async Task<int> StopAsync(int signal = Run.SigTerm)
    {
        Run.Signal(Dev.Id, signal);
        int code = await Run.ExitAsync(Dev);
        await _reading;
        return code;
    }

    public Task<Run.Result> CommandAsync(params string[] arguments) => Run.ToEndAsync(Environment, input: null, arguments);

    public Task<Run.Result> CommandWithInputAsync(string input, params string[] arguments) =>
        Run.ToEndAsync(Environment, input, arguments);

    public async Task<JsonElement> JsonAsync(params string[] arguments) =>
        JsonElement.Parse((await CommandAsync([.. arguments, "--json"])).Ok(), new JsonDocumentOptions { MaxDepth = 100 });

    /// <summary>Returns the id of the node's most recently started process.</summary>
    public int ProcessOf(int node) =>
        _output
            .Select(line => line.Split("  process "))
            .Where(parts => parts.Length == 2 && parts[0] == $"node {node}")
            .Select(parts => int.TryParse(parts[1], out int process) ? process : 0)
            .Last(process => process > 0);

    /// <summary>Waits for a leader and returns it, as seen by the first node that responds.</summary>
    public async Task<int> LeaderAsync()
    {
        int leader = 0;
        await Run.UntilAsync("there is a leader", async () =>
        {
            JsonElement shard = (await JsonAsync("cluster")).GetProperty("shards")[0];
            return shard.GetProperty("leader").ValueKind == JsonValueKind.Number
                && (leader = shard.GetProperty("leader").GetInt32()) > 0;
        });
        return leader;
    }

    public async Task<long> CountAsync(string queue, string state)
    {
        foreach (string line in (await CommandAsync("queues", "--json")).Ok().Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            JsonElement found = JsonElement.Parse(line);
            if (found.GetProperty("name").GetString() == queue)
                return found.GetProperty("counts").GetProperty(state).GetInt64();
        }

        return 0;
    }

    private async Task ReadAsync(StreamReader reader)
    {
        while (await reader.ReadLineAsync() is { } line)
            _output.Enqueue(line);
    }
}
