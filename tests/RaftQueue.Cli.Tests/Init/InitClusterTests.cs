using System.Diagnostics;

namespace RaftQueue.Cli.Tests;

/// <summary>Starts real nodes from the output of <c>raftqueue init</c>, with a loopback address for each machine.</summary>
[Trait("Category", "Long")]
public sealed class InitClusterTests : IAsyncLifetime
{
    private readonly Scratch _scratch = new();
    private readonly int _port = Scratch.FreePorts(2);
    private readonly List<(Process Process, Task<string> Error)> _nodes = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach ((Process process, _) in _nodes)
        {
            process.Kill();
            await Run.ExitAsync(process);
            process.Dispose();
        }

        _scratch.Dispose();
    }

    [Fact]
    public async Task NodesFormAClusterOverTlsAndThePrintedCommandsWork()
    {
        string created = await InitAsync($"127.0.0.1 127.0.0.2 127.0.0.3 --port {_port} --peer-port {_port + 1}");
        string connect = Commands(created, "export ");
        await StartAsync(1);
        await InitAsync("--renew"); // Node 1 keeps its first certificate, as it would during a rolling renewal.
        await StartAsync(2);
        await StartAsync(3);
        await ReadyAsync(1, connect);
        string job = (await ShellAsync($"{connect}\nraftqueue enqueue mail 42")).Ok();

        string added = await InitAsync("--add 127.0.0.4");
        await StartAsync(4);
        (await ShellAsync($"{connect}\n{Commands(added, "raftqueue cluster add ")}")).Ok();
        await ReadyAsync(4, connect);

        string read = $"raftqueue job {job} --json --server https://127.0.0.4:{_port}";
        Assert.Contains("\"payload\":42", (await ShellAsync($"{connect}\n{read}")).Ok(), StringComparison.Ordinal);
        Run.Result anonymous = await ShellAsync($"{connect}\nunset RAFTQUEUE_TOKEN_FILE\n{read}");
        Assert.Contains("unauthorized", anonymous.Error, StringComparison.Ordinal);
    }

    private static string Commands(string output, string prefix) =>
        string.Join(
            '\n',
            output.Split('\n', StringSplitOptions.TrimEntries).Where(line => line.StartsWith(prefix, StringComparison.Ordinal))
        );

    private Task<Run.Result> ShellAsync(string script) =>
        Run.ShellAsync(new Dictionary<string, string> { ["SCRATCH"] = _scratch.Directory }, $"cd \"$SCRATCH\"\n{script}");

    private async Task<string> InitAsync(string arguments) => (await ShellAsync($"raftqueue init {arguments}")).Ok();

    /// <summary>Starts a node and waits until it listens. Only its data directory and listen addresses are overridden.</summary>
    private async Task StartAsync(int id)
    {
        Process node = Run.StartIn(
            _scratch.Directory,
            "serve",
            "--config",
            $"cluster/node{id}/node.json",
            $"--RaftQueue:DataDirectory={_scratch.Path($"data{id}")}",
            $"--RaftQueue:Http=https://127.0.0.{id}:{_port}",
            $"--RaftQueue:Peer=127.0.0.{id}:{_port + 1}"
        );
        _ = node.StandardOutput.ReadToEndAsync();
        _nodes.Add((node, node.StandardError.ReadToEndAsync()));
        await UntilSucceedsAsync($"raftqueue health https://127.0.0.{id}:{_port}/healthz/live --ca cluster/client/ca.crt");
    }

    private Task ReadyAsync(int id, string connect) =>
        UntilSucceedsAsync($"{connect}\nraftqueue health https://127.0.0.{id}:{_port}");

    private Task UntilSucceedsAsync(string script) => Run.UntilAsync($"'{script}' succeeds", async () =>
        {
            foreach ((Process process, Task<string> error) in _nodes)
            {
                if (process.HasExited)
                    Assert.Fail(await error);
            }

            return (await ShellAsync(script)).Code == 0;
        });
}
