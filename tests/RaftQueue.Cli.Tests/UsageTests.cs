using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;

namespace RaftQueue.Cli.Tests;

/// <summary>Checks that usage errors and invalid settings exit with code 2 and one line that explains the fix.</summary>
[Trait("Category", "Long")]
public sealed class UsageTests
{
    [Theory]
    [InlineData("")]
    [InlineData("nonsense")]
    [InlineData("enqueue")]
    [InlineData("enqueue q {")]
    [InlineData("enqueue q 1 --delay 5x")]
    [InlineData("enqueue q 1 --delay 1m --run-at 2030-01-01T00:00:00Z")]
    [InlineData("enqueue q 1 --run-at yesterday")]
    [InlineData("enqueue q 1 --run-at 1.5")]
    [InlineData("enqueue q 1 --run-at 5/6/2030")]
    [InlineData("enqueue q 1 --run-at 2030-02-30T12:00:00Z")]
    [InlineData("enqueue q - --unique-key k")]
    [InlineData("enqueue q 1 --server ftp://x")]
    [InlineData("enqueue q --external --depends-on x")]
    [InlineData("job complete --queue q")]
    [InlineData("job complete x --queue q --unique-key k")]
    [InlineData("job complete x --result 1 --error e")]
    [InlineData("job complete x --result {")]
    [InlineData("work q")]
    [InlineData("work q --concurrency 0 -- true")]
    [InlineData("work q --lease-ms 5 -- true")]
    [InlineData("work q --max-prefetch -1 -- true")]
    [InlineData("check /no/such/directory")]
    [InlineData("bench disk /no/such/directory")]
    [InlineData("bench disk --seconds 0")]
    [InlineData("health nonsense")]
    [InlineData("dev --nodes 0")]
    [InlineData("dev --nodes 10")]
    [InlineData("dev --faktory 0")]
    [InlineData("jobs --queue q")]
    [InlineData("jobs retry")]
    [InlineData("queues set q")]
    [InlineData("quotas set x")]
    [InlineData("quotas set x --max-bytes much")]
    [InlineData("quotas set x --max-queues 1.5")]
    [InlineData("quotas set x --max-queues none --max-bytes none")]
    [InlineData("limits set x")]
    [InlineData("limits set x --rate fast")]
    [InlineData("tokens create x --role work")]
    [InlineData("tokens create x --role root --queue q")]
    [InlineData("tokens rotate x --expires-in 1d --expires-at 2030-01-31T12:00Z")]
    [InlineData("tokens revoke x --older --newer")]
    [InlineData("completion tcsh")]
    [InlineData("relay")]
    [InlineData("relay --print-schema oracle")]
    [InlineData("restore x")]
    [InlineData("serve --config /no/such/file")]
    [InlineData("serve nonsense")]
    public async Task AUsageErrorExitsWithCodeTwo(string arguments)
    {
        Run.Result result = await Run.ToEndAsync(arguments.Split(' ', StringSplitOptions.RemoveEmptyEntries));
        Assert.Equal(2, result.Code);
        Assert.NotEmpty(result.ErrorLines);
    }

    /// <summary>Each address is invalid or in the wrong position. The error must not reveal its password.</summary>
    [Theory]
    [InlineData("relay oracle://shop:s3cret@host/name")]
    [InlineData("relay postgres://shop:12#s3cret@host/name")]
    [InlineData("relay postgres://shop:12/s3cret@host/name")]
    [InlineData("relay mysql://shop:12?s3cret@host/name")]
    [InlineData("relay postgres://shop:s3cret@host/name?nonsense=1")]
    [InlineData("relay mysql://shop:s3cret@host/name?sslmode=nonsense")]
    [InlineData("relay postgres://host/name postgres://shop:s3cret@host/name")]
    [InlineData("relay --print-schema postgres://shop:s3cret@host/name")]
    public async Task AnInvalidDatabaseAddressIsNotEchoed(string arguments)
    {
        Run.Result result = await Run.ToEndAsync(arguments.Split(' '));
        Assert.Equal(2, result.Code);
        Assert.DoesNotContain("s3cret", string.Join('\n', result.ErrorLines), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("NodeId", "0")]
    [InlineData("NodeId", "\"one\"")]
    [InlineData("Http", "\"http://0.0.0.0:1\"")]
    [InlineData("HeartbeatMs", "-5")]
    [InlineData("Durability", "\"hope\"")]
    [InlineData("Shards", "0")]
    [InlineData("Nonsense", "1")]
    public async Task AnInvalidSettingIsNamedInOneLine(string setting, string value)
    {
        using var scratch = new Scratch();
        string config = Config(scratch, "cluster", Scratch.FreePorts(2), settings => settings[setting] = JsonNode.Parse(value));
        Run.Result result = await Run.ToEndAsync("serve", "--config", config);
        Assert.Equal(2, result.Code);
        Assert.Contains(setting, Assert.Single(result.ErrorLines), StringComparison.Ordinal);
    }

    /// <summary>
    /// The node must report in one line that it cannot listen on its HTTP address. The test uses an IP address reserved for
    /// documentation, which no machine has.
    /// </summary>
    [Fact]
    public async Task AnUnavailableHttpAddressIsNamedInOneLine()
    {
        using var scratch = new Scratch();
        int port = Scratch.FreePorts(2);
        string config = Config(scratch, "cluster", port, settings =>
        {
            settings["Http"] = $"http://192.0.2.1:{port}";
            settings["AllowAnonymous"] = true;
        });
        Run.Result result = await Run.ToEndAsync("serve", "--config", config);
        Assert.Equal(1, result.Code);
        Assert.Contains(result.ErrorLines, line =>
            line.StartsWith($"raftqueue: Http: cannot listen at http://192.0.2.1:{port}", StringComparison.Ordinal)
        );
    }

    [Fact]
    public async Task ADirectoryOfAnotherClusterIsRejected()
    {
        using var scratch = new Scratch();
        int port = Scratch.FreePorts(2);
        using (Process first = Run.Start(environment: null, "serve", "--config", Config(scratch, "first", port)))
        {
            await ReadyAsync(port);
            Run.Signal(first.Id, Run.SigTerm);
            Assert.Equal(0, await Run.ExitAsync(first));
        }

        Run.Result result = await Run.ToEndAsync("serve", "--config", Config(scratch, "second", port));
        Assert.Equal(2, result.Code);
        string line = Assert.Single(result.ErrorLines);
        Assert.Contains("first", line, StringComparison.Ordinal);
        Assert.Contains("second", line, StringComparison.Ordinal);
    }

    [Fact]
    public async Task SettingsComeFromTheEnvironmentAndTheCommandLine()
    {
        using var scratch = new Scratch();
        int port = Scratch.FreePorts(2);
        string config = Config(scratch, "cluster", port, settings => settings["HeartbeatMs"] = -1);
        var environment = new Dictionary<string, string> { ["RaftQueue__HeartbeatMs"] = "-2" };
        Assert.Contains(
            "-2",
            (await Run.ToEndAsync(environment, input: null, "serve", "--config", config)).Error,
            StringComparison.Ordinal
        );
        Assert.Contains(
            "-3",
            (await Run.ToEndAsync(environment, input: null, "serve", "--config", config, "--RaftQueue:HeartbeatMs=-3")).Error,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task HelpListsTheCommandsAndHealthFailsWithoutANode()
    {
        Run.Result help = await Run.ToEndAsync("--help");
        Assert.Equal(0, help.Code);
        foreach (
            string command in new[]
            {
                "dev",
                "serve",
                "enqueue",
                "work",
                "job",
                "queues",
                "cluster",
                "backup",
                "restore",
                "check",
            }
        )
        {
            Assert.Contains(command, help.Output, StringComparison.Ordinal);
        }

        Assert.Equal(1, (await Run.ToEndAsync("health", $"http://127.0.0.1:{Scratch.FreePorts(1)}")).Code);
    }

    [Fact]
    public async Task APortInUseIsReportedBeforeAnythingStarts()
    {
        using var scratch = new Scratch();
        int port = Scratch.FreePorts(6);
        using var other = new TcpListener(IPAddress.Loopback, port + 1);
        other.Start();
        Run.Result dev = await Run.ToEndAsync(
            "dev",
            "--port",
            $"{port}",
            "--peer-port",
            $"{port + 3}",
            "--data",
            scratch.Path("data")
        );
        Assert.Equal(1, dev.Code);
        Assert.Contains($"port {port + 1} is in use", Assert.Single(dev.ErrorLines), StringComparison.Ordinal);
        Assert.Empty(dev.Output);
        Run.Result faktory = await Run.ToEndAsync(
            "dev",
            "--port",
            $"{port + 2}",
            "--peer-port",
            $"{port + 5}",
            "--faktory",
            $"{port}",
            "--nodes",
            "2",
            "--data",
            scratch.Path("data")
        );
        Assert.Contains($"port {port + 1} is in use", Assert.Single(faktory.ErrorLines), StringComparison.Ordinal);
        Assert.False(Directory.Exists(scratch.Path("data")));
    }

    [Fact]
    public async Task UnreachableServersAreReportedWhileRetrying()
    {
        int port = Scratch.FreePorts(2);
        string[] servers = [$"http://127.0.0.1:{port}/", $"http://127.0.0.1:{port + 1}/"];
        using Process enqueue = Run.Start(environment: null, "enqueue", "q", "1", "--server", string.Join(',', servers));
        string? message = await enqueue.StandardError.ReadLineAsync().WaitAsync(Run.DefaultTimeout);
        Assert.All(servers, server => Assert.Contains(server, message, StringComparison.Ordinal));
        Assert.Contains(
            "raftqueue dev",
            await enqueue.StandardError.ReadLineAsync().WaitAsync(Run.DefaultTimeout),
            StringComparison.Ordinal
        );
        Assert.False(enqueue.HasExited);
        enqueue.Kill();
    }

    [Fact]
    public async Task ANodeUsesTheConfiguredLogFormat()
    {
        using var scratch = new Scratch();
        string config = Config(scratch, "json", Scratch.FreePorts(2));
        using Process node = Run.Start(environment: null, "serve", "--config", config, "--Logging:Console:FormatterName=json");
        string line = await node.StandardOutput.ReadLineAsync().WaitAsync(Run.DefaultTimeout) ?? "";
        node.Kill();
        await node.WaitForExitAsync();
        Assert.Equal("RaftQueue", JsonNode.Parse(line)!["Category"]!.GetValue<string>());
    }

    internal static Task ReadyAsync(int port) =>
        Run.UntilAsync("the node is ready", async () => (await Run.ToEndAsync("health", $"http://127.0.0.1:{port}")).Code == 0);

    /// <summary>Writes a settings file for one node and returns its path.</summary>
    internal static string Config(Scratch scratch, string cluster, int port, Action<JsonObject>? change = null)
    {
        var settings = new JsonObject
        {
            ["ClusterId"] = cluster,
            ["NodeId"] = 1,
            ["DataDirectory"] = scratch.Path("node"),
            ["Http"] = $"http://127.0.0.1:{port}",
            ["Peer"] = $"127.0.0.1:{port + 1}",
            ["Members"] = new JsonArray(
                new JsonObject
                {
                    ["Id"] = 1,
                    ["Peer"] = $"127.0.0.1:{port + 1}",
                    ["Http"] = $"http://127.0.0.1:{port}",
                }
            ),
        };
        change?.Invoke(settings);
        string file = scratch.Path($"{cluster}.json");
        File.WriteAllText(file, new JsonObject { ["RaftQueue"] = settings }.ToJsonString());
        return file;
    }
}
