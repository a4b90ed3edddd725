using System.Collections.Concurrent;
using System.Diagnostics;

namespace RaftQueue.TestKit.Nodes;

/// <summary>A <c>raftqueue serve</c> process whose settings a test can change between starts.</summary>
public sealed class ServedNode : IDisposable
{
    private readonly Scratch _scratch = new();
    private readonly ConcurrentQueue<string> _log = new();
    private Process? _process;

    public ServedNode(int id)
    {
        Id = id;
        Settings["ClusterId"] = "served";
        Settings["NodeId"] = $"{id}";
        Settings["DataDirectory"] = Data;
        Settings["Http"] = $"http://{FreeAddress()}";
        Settings["Peer"] = FreeAddress();
        Settings["ElectionTimeoutMs"] = "1500";
    }

    public int Id { get; }

    /// <summary>The <c>RaftQueue</c> section for the next start.</summary>
    public Dictionary<string, string> Settings { get; } = new(StringComparer.Ordinal);

    /// <summary>Other environment variables for the next start.</summary>
    public Dictionary<string, string> Variables { get; } = new(StringComparer.Ordinal);

    public string Data => _scratch.Path("data");

    public string Http => Settings["Http"].Replace("*", "127.0.0.1", StringComparison.Ordinal);

    public string Peer => Settings["Peer"];

    /// <summary>The output of all starts.</summary>
    public string Log => string.Join('\n', _log);

    public IReadOnlyDictionary<string, string> Environment =>
        Settings
            .Select(setting => KeyValuePair.Create($"RaftQueue__{setting.Key}", setting.Value))
            .Concat(Variables)
            .ToDictionary(StringComparer.Ordinal);

    public static string FreeAddress() => $"127.0.0.1:{Scratch.FreePorts(1)}";

    /// <summary>Lists all nodes in the <c>Members</c> of each, starts them, and waits until they are ready.</summary>
    public static async Task StartClusterAsync(params ServedNode[] nodes)
    {
        foreach (ServedNode node in nodes)
        {
            node.SetMembers(nodes);
            await node.RestartAsync();
        }

        foreach (ServedNode node in nodes)
            await node.UntilReadyAsync();
    }

    public void SetMembers(params ServedNode[] members)
    {
        foreach ((int index, ServedNode member) in members.Index())
        {
            Settings[$"Members__{index}__Id"] = $"{member.Id}";
            Settings[$"Members__{index}__Peer"] = member.Peer;
            Settings[$"Members__{index}__Http"] = member.Http;
        }
    }

    /// <summary>Starts the node, after stopping it if it is running.</summary>
    public async Task RestartAsync()
    {
        await StopAsync();
        _process = Run.Start(Environment, "serve");
        _process.OutputDataReceived += (_, line) => _log.Enqueue(line.Data ?? "");
        _process.ErrorDataReceived += (_, line) => _log.Enqueue(line.Data ?? "");
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    public async Task StopAsync()
    {
        if (_process is null)
            return;
        Run.Signal(_process.Id, Run.SigTerm);
        await Run.ExitAsync(_process);
        _process.Dispose();
        _process = null;
    }

    public Task UntilReadyAsync() => UntilAsync("/healthz/ready", static _ => true);

    /// <summary>Waits until a GET succeeds with a body that satisfies the condition.</summary>
    public async Task UntilAsync(string path, Func<string, bool> condition)
    {
        using var http = new HttpClient();
        await Run.UntilAsync($"{path} of node {Id} is as expected", async () =>
        {
            Assert.False(_process!.HasExited, Log);
            try
            {
                return condition(await http.GetStringAsync(new Uri(Http + path)));
            }
            catch (HttpRequestException)
            {
                return false;
            }
        });
    }

    public Task<Run.Result> CommandAsync(params string[] arguments) => Run.ToEndAsync([.. arguments, "--server", Http]);

    public void Dispose()
    {
        _process?.Kill();
        _process?.WaitForExit();
        _process?.Dispose();
        _scratch.Dispose();
    }
}
