using System.Diagnostics;
using RaftQueue.Client;

namespace RaftQueue.Cli.Tests;

/// <summary>Runs <c>dev</c> with an existing data directory on other ports, as Aspire does on every start.</summary>
public sealed class DevPortTests : IDisposable
{
    private readonly Scratch _scratch = new();

    public void Dispose() => _scratch.Dispose();

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    [Trait("Category", "Long")]
    public async Task JobsSurviveAndTheClusterReportsItsNewAddresses(int nodes)
    {
        int first = Scratch.FreePorts(2 * nodes);
        int second = Scratch.FreePorts(2 * nodes);
        string id = "";
        await WithDevAsync(nodes, first, async client =>
        {
            id = (await client.EnqueueAsync("q", "before")).Id;

            // A second process must not rewrite the settings of the running nodes.
            string before = await File.ReadAllTextAsync(_scratch.Path("data/node1.json"));
            Run.Result rejected = await Run.ToEndAsync(Arguments(nodes, second));
            Assert.Equal(1, rejected.Code);
            Assert.Contains("is in use", rejected.Error, StringComparison.Ordinal);
            Assert.Equal(before, await File.ReadAllTextAsync(_scratch.Path("data/node1.json")));
        });

        string settings = await File.ReadAllTextAsync(_scratch.Path("data/node1.json"));
        string edited = settings.Replace("\"NodeId\"", "\"ShutdownDelayMs\": 1, \"NodeId\"", StringComparison.Ordinal);
        await File.WriteAllTextAsync(_scratch.Path("data/node1.json"), edited);
        await WithDevAsync(nodes, second, async client =>
        {
            Assert.Equal("\"before\"", (await client.GetJobAsync(id))?.Payload?.Text);
            await client.EnqueueAsync("q", "after");
            Assert.Equal(
                Enumerable.Range(second, nodes).Select(port => $"http://127.0.0.1:{port}"),
                (await client.Administration.GetClusterAsync()).Shards[0].Members.Select(member => member.Http)
            );
        });
        Assert.Contains(
            "ShutdownDelayMs",
            await File.ReadAllTextAsync(_scratch.Path("data/node1.json")),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void ThePortsAreRememberedAndTheNumberOfNodesIsFixed()
    {
        int port = Scratch.FreePorts(4);
        Dev.DevFiles.Open(_scratch.Directory, nodes: 1, port, port + 1, faktoryPort: null);
        Dev.DevFiles.Open(_scratch.Directory, nodes: null, port + 2, port + 3, faktoryPort: null);
        var files = Dev.DevFiles.Open(_scratch.Directory, nodes: null, port: null, peerPort: null, faktoryPort: null);
        Assert.Equal((1, port + 2, port + 3), (files.Nodes, files.Port, files.PeerPort));
        Assert.Throws<Commands.UsageException>(() => Dev.DevFiles.Open(_scratch.Directory, nodes: 3, null, null, null));
    }

    private string[] Arguments(int nodes, int port) =>
        ["dev", "--nodes", $"{nodes}", "--port", $"{port}", "--peer-port", $"{port + nodes}", "--data", _scratch.Path("data")];

    private async Task WithDevAsync(int nodes, int port, Func<RaftQueueClient, Task> use)
    {
        using Process dev = Run.Start(environment: null, Arguments(nodes, port));
        try
        {
            string? line;
            do
            {
                line = await dev.StandardOutput.ReadLineAsync().WaitAsync(Run.DefaultTimeout);
            } while (line is not null && !line.EndsWith(" ready", StringComparison.Ordinal));
            if (line is null)
                Assert.Fail($"dev exited: {await dev.StandardError.ReadToEndAsync()}");
            _ = dev.StandardOutput.ReadToEndAsync();
            using var client = new RaftQueueClient(
                new RaftQueueClientOptions
                {
                    Servers = [new Uri($"http://127.0.0.1:{port}")],
                    MaxRetryDuration = Run.DefaultTimeout,
                }
            );
            await use(client);
        }
        finally
        {
            if (!dev.HasExited)
                Run.Signal(dev.Id, Run.SigTerm);
            await Run.ExitAsync(dev);
        }
    }
}
