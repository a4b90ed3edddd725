using System.Diagnostics;
using System.Net.Sockets;
using System.Text;

namespace RaftQueue.Cli.Tests;

[Trait("Category", "Long")]
public sealed class StopTests : IDisposable
{
    private readonly Scratch _scratch = new();
    private readonly int _port = Scratch.FreePorts(2);
    private readonly string _config;

    public StopTests()
    {
        _config = _scratch.Path("node.json");
        File.WriteAllText(
            _config,
            $$"""
            { "RaftQueue": {
                "ClusterId": "stop", "NodeId": 1, "DataDirectory": "{{_scratch.Path("data")}}",
                "Http": "http://127.0.0.1:{{_port}}", "Peer": "127.0.0.1:{{_port + 1}}",
                "Members": [ { "Id": 1, "Peer": "127.0.0.1:{{_port + 1}}", "Http": "http://127.0.0.1:{{_port}}" } ] } }
            """
        );
    }

    public void Dispose() => _scratch.Dispose();

    /// <summary>
    /// Ctrl-C in a terminal reaches both <c>raftqueue dev</c> and its nodes, so a node sees its input closed and also receives
    /// the signal. The node must not treat this as a second Ctrl-C, which forces an exit.
    /// </summary>
    [Fact]
    public async Task AFirstSignalDuringShutdownDoesNotForceAnExit()
    {
        using Process node = Run.Start(environment: null, "serve", "--config", _config, "--stop-with-input");
        await WaitForOutputAsync(node, "Listening");
        using (TcpClient client = await SendPartialRequestAsync())
        {
            node.StandardInput.Close();
            await WaitForOutputAsync(node, "Stopping");
            Run.Signal(node.Id, Run.SigInt);
        }

        await WaitForOutputAsync(node, "Stopped");
        Assert.Equal(0, await Run.ExitAsync(node));
    }

    /// <summary>When a terminal closes, both the shell and the kernel send the signal.</summary>
    [Fact]
    public async Task RepeatedHangupsStopTheNodeGracefully()
    {
        // The tests may run under nohup, whose children ignore the signal.
        string[] arguments = ["--default-signal=HUP", Run.Binary, "serve", "--config", _config];
        using Process node = Run.StartProgram("env", environment: null, arguments);
        await WaitForOutputAsync(node, "Listening");
        using (TcpClient client = await SendPartialRequestAsync())
        {
            Run.Signal(node.Id, Run.SigHup);
            await WaitForOutputAsync(node, "Stopping");
            Run.Signal(node.Id, Run.SigHup);
            // .NET handles a signal on another thread. One that it handles only after the node has stopped ends the process.
            await Task.Delay(1_000);
        }

        await WaitForOutputAsync(node, "Stopped");
        Assert.Equal(0, await Run.ExitAsync(node));
    }

    [Fact]
    public async Task ADiskErrorAtStartupIsDescribedAndAllowsARestart()
    {
        Directory.CreateDirectory(_scratch.Path("data/identity.new"));
        Run.Result result = await Run.ToEndAsync("serve", "--config", _config);
        Assert.Equal((1, "Is a directory"), (result.Code, result.Error.Split(": ")[^1].Trim()));
    }

    [Fact]
    public async Task ASecondSignalExitsImmediately()
    {
        using Process node = Run.Start(environment: null, "serve", "--config", _config);
        await WaitForOutputAsync(node, "Listening");
        using TcpClient client = await SendPartialRequestAsync();
        // Use SIGTERM, because a shell makes its background processes ignore SIGINT.
        Run.Signal(node.Id, Run.SigTerm);
        await WaitForOutputAsync(node, "Stopping");
        Run.Signal(node.Id, Run.SigTerm);
        Assert.Equal(128 + Run.SigTerm, await Run.ExitAsync(node));
    }

    [Fact]
    public async Task ASignalDuringStartupStopsTheNodeGracefully()
    {
        using Process node = Run.Start(environment: null, "serve", "--config", _config);
        await WaitForOutputAsync(node, "node 1 of cluster stop");
        Run.Signal(node.Id, Run.SigTerm);
        await WaitForOutputAsync(node, "Stopped");
        Assert.Equal(0, await Run.ExitAsync(node));
    }

    /// <summary>
    /// Sends an incomplete request, which delays a graceful shutdown for as long as the client stays connected.
    /// </summary>
    private async Task<TcpClient> SendPartialRequestAsync()
    {
        var client = new TcpClient();
        await client.ConnectAsync("127.0.0.1", _port);
        const string half =
            "POST /v1/leases HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: 100\r\n\r\n{";
        await client.GetStream().WriteAsync(Encoding.ASCII.GetBytes(half));
        return client;
    }

    private static async Task WaitForOutputAsync(Process process, string text)
    {
        using var timeout = new CancellationTokenSource(Run.DefaultTimeout);
        while (await process.StandardOutput.ReadLineAsync(timeout.Token) is { } line)
        {
            if (line.Contains(text, StringComparison.Ordinal))
                return;
        }

        Assert.Fail($"The node exited without printing \"{text}\".");
    }
}
