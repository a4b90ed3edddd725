using System.Diagnostics;
using System.Net;
using System.Text.Json;
using RaftQueue.Primitives;

namespace RaftQueue.Cli.Tests;

/// <summary>
/// Tests a cluster of three real nodes under faults such as killed processes and corrupted files. Each test starts its own
/// cluster.
/// </summary>
[Trait("Category", "Long")]
public sealed class FaultTests
{
    /// <param name="isPortable">Whether the nodes avoid Linux-specific system calls, as on Windows and macOS.</param>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task NothingConfirmedIsLostByKillingNodes(bool isPortable)
    {
        var cluster = new LocalCluster
        {
            Settings = isPortable ? new Dictionary<string, string> { [Platform.PortableVariable] = "1" } : null,
        };
        await cluster.InitializeAsync();
        try
        {
            int jobs = await EnqueueAsync(cluster, 0);
            string log = await File.ReadAllTextAsync(Path.Combine(cluster.Data, "node1.log"));
            Assert.Equal(isPortable, log.Contains("for development", StringComparison.Ordinal));
            int leader = await cluster.LeaderAsync();
            await KillAsync(cluster, leader % 3 + 1);
            jobs = await EnqueueAsync(cluster, jobs);
            await KillAsync(cluster, await cluster.LeaderAsync());
            jobs = await EnqueueAsync(cluster, jobs);
            foreach (int node in new[] { 1, 2, 3 })
                Run.Signal(cluster.ProcessOf(node), Run.SigKill);
            await Run.UntilAsync("the cluster serves again", async () => (await cluster.CommandAsync("queues")).Code == 0);
            Assert.Equal(jobs, await cluster.CountAsync("kept", "ready"));
            Assert.Equal(0, await cluster.StopAsync(Run.SigTerm));
            foreach (int node in new[] { 1, 2, 3 })
                (await cluster.CommandAsync("check", Path.Combine(cluster.Data, $"node{node}"))).Ok();
            await cluster.StartAsync();
            Assert.Equal(jobs, await cluster.CountAsync("kept", "ready"));
            await AssertCorruptionIsDetectedAsync(cluster);
        }
        finally
        {
            await cluster.DisposeAsync();
        }
    }

    [Fact]
    public async Task ALoadContinuesOnTheNextLeader()
    {
        var cluster = new LocalCluster { Restarts = false };
        await cluster.InitializeAsync();
        try
        {
            Task<Run.Result> load = cluster.CommandAsync(
                "bench",
                "enqueue",
                "--queue",
                "load",
                "--jobs",
                "6000",
                "--rate",
                "1500",
                "--connections",
                "4",
                "--json"
            );
            await Run.UntilAsync("some jobs are enqueued", async () => await cluster.CountAsync("load", "ready") > 100);
            Run.Signal(cluster.ProcessOf(await cluster.LeaderAsync()), Run.SigKill);
            JsonElement report = JsonElement.Parse((await load).Output);
            // The only unknown outcomes are the requests in flight and those that the leader accepted while it was exiting.
            Assert.InRange(report.GetProperty("unknown").GetInt64(), 0, 8);
            Assert.Equal(6000, report.GetProperty("jobs").GetInt64() + report.GetProperty("unknown").GetInt64());
        }
        finally
        {
            await cluster.DisposeAsync();
        }
    }

    [Theory]
    [InlineData(Run.SigTerm)]
    [InlineData(Run.SigKill)]
    public async Task DevRestartsANodeHoweverItExited(int signal)
    {
        var cluster = new LocalCluster();
        await cluster.InitializeAsync();
        try
        {
            int before = cluster.ProcessOf(2);
            Run.Signal(before, signal);
            await Run.UntilAsync("node 2 has a new process", () => Task.FromResult(cluster.ProcessOf(2) != before));
            await Run.UntilAsync("node 2 is ready", async () =>
                (await cluster.CommandAsync("health", $"{cluster.Http(2)}")).Code == 0
            );
        }
        finally
        {
            await cluster.DisposeAsync();
        }
    }

    [Fact]
    public async Task NodesDoNotOutliveTheirParent()
    {
        var cluster = new LocalCluster();
        await cluster.InitializeAsync();
        try
        {
            int[] nodes = [cluster.ProcessOf(1), cluster.ProcessOf(2), cluster.ProcessOf(3)];
            Assert.All(nodes, node => Assert.True(Run.IsAlive(node)));
            await cluster.StopAsync(Run.SigKill);
            await Run.UntilAsync("the nodes have exited", () => Task.FromResult(!nodes.Any(Run.IsAlive)));
        }
        finally
        {
            await cluster.DisposeAsync();
        }
    }

    /// <summary>
    /// A node that needs a corrupted page restarts itself in the same process and repairs the page, without an external
    /// supervisor.
    /// </summary>
    [Fact]
    public async Task ACorruptedPageIsRepairedWithoutASupervisor()
    {
        const long Jobs = 40_000;
        var cluster = new LocalCluster
        {
            Restarts = false,
            Settings = new Dictionary<string, string> { ["RaftQueue__MemoryBudgetMiB"] = "16" },
        };
        await cluster.InitializeAsync();
        try
        {
            (await EnqueueDelayedJobsAsync(cluster, Jobs)).Ok();
            int node = (await cluster.LeaderAsync() % 3) + 1;
            int process = cluster.ProcessOf(node);
            string shard = Path.Combine(cluster.Data, $"node{node}", "shard-0");
            CorruptPages(Path.Combine(shard, "checkpoint"));
            long jobs = Jobs;
            using var http = new HttpClient { BaseAddress = cluster.Http(node) };
            await Run.UntilAsync("the node has restarted itself", async () =>
            {
                // New jobs need only pages that are in memory, whereas a search needs the evicted ones.
                await TryGetAsync(http, "v1/jobs?queue=load&payloadContains=absent&consistency=stale");
                // On a busy machine, the node can become the leader. Its restart then interrupts the load.
                jobs += (await EnqueueDelayedJobsAsync(cluster, 2000)).Code == 0 ? 2000 : 0;
                return HasRestartedItself(process);
            });
            // About one job a minute becomes due.
            JsonElement counts = (await cluster.JsonAsync("queues")).GetProperty("counts");
            long waiting = counts.GetProperty("scheduled").GetInt64() + counts.GetProperty("ready").GetInt64();
            Assert.InRange(waiting, jobs, long.MaxValue);
            await Run.UntilAsync("the node has the complete state", async () =>
                await TryGetAsync(http, "v1/queues/load?consistency=stale") is { } queue
                && queue.GetProperty("counts").GetProperty("scheduled").GetInt64()
                    == await cluster.CountAsync("load", "scheduled")
            );

            // Wait for the repair on disk. If the log reached back far enough, the node rebuilt its state from the log, and the
            // corrupt page remains on disk until the next checkpoint.
            await Run.UntilAsync("the corruption is gone from the disk", () =>
                Task.FromResult(!File.Exists(Path.Combine(shard, "damaged")))
            );
            Assert.Equal(0, await cluster.StopAsync());
            (await Run.ToEndAsync("check", Path.Combine(cluster.Data, $"node{node}"))).Ok();
        }
        finally
        {
            await cluster.DisposeAsync();
        }
    }

    /// <summary>Returns the response's body, or null if the node is restarting or cannot serve the request yet.</summary>
    private static async Task<JsonElement?> TryGetAsync(HttpClient http, string path)
    {
        try
        {
            using HttpResponseMessage response = await http.GetAsync(new Uri(path, UriKind.Relative));
            if ((int)response.StatusCode >= 500)
                return null;
            Assert.Equal(HttpStatusCode.OK, response.StatusCode);
            return JsonElement.Parse(await response.Content.ReadAsStringAsync());
        }
        catch (HttpRequestException)
        {
            return null;
        }
    }

    private static Task<Run.Result> EnqueueDelayedJobsAsync(LocalCluster cluster, long jobs) =>
        cluster.CommandAsync(
            $"bench enqueue --queue load --jobs {jobs} --batch 500 --payload-bytes 1000 --delay-over 30d".Split(' ')
        );

    /// <summary>
    /// A copy of a data directory has the same identity as the original node, so the two must never run concurrently.
    /// </summary>
    [Fact]
    public async Task ACopyOfADataDirectoryIsRejectedWhileTheOriginalRuns()
    {
        var cluster = new LocalCluster { Restarts = false };
        using var scratch = new Scratch();
        await cluster.InitializeAsync();
        try
        {
            int jobs = await EnqueueAsync(cluster, 0);
            int node = await cluster.LeaderAsync();
            string original = Path.Combine(cluster.Data, $"node{node}");
            await CopyAsync(original, scratch.Path("copy"), cluster.ProcessOf(node));
            jobs = await EnqueueAsync(cluster, jobs);

            int port = Scratch.FreePorts(2);
            Run.Result copy = await Run.ToEndAsync(
                "serve",
                "--config",
                $"{original}.json",
                $"--RaftQueue:DataDirectory={scratch.Path("copy")}",
                $"--RaftQueue:Http=http://127.0.0.1:{port}",
                $"--RaftQueue:Peer=127.0.0.1:{port + 1}"
            );
            Assert.Equal(2, copy.Code);
            Assert.StartsWith(
                $"raftqueue: node {node} is already running at 127.0.0.1:",
                Assert.Single(copy.ErrorLines),
                StringComparison.Ordinal
            );
            Assert.True(Run.IsAlive(cluster.ProcessOf(node)));
            jobs = await EnqueueAsync(cluster, jobs);
            Assert.Equal(jobs, await cluster.CountAsync("kept", "ready"));
        }
        finally
        {
            await cluster.DisposeAsync();
        }
    }

    /// <summary>
    /// Copies a node's directory consistently by suspending its process. Uses <c>cp</c>, because .NET's file copy fails on the
    /// node's lock file.
    /// </summary>
    private static async Task CopyAsync(string directory, string to, int owningProcess)
    {
        Run.Signal(owningProcess, Run.SigStop);
        try
        {
            using var copying = Process.Start("cp", ["-r", directory, to]);
            Assert.Equal(0, await Run.ExitAsync(copying));
        }
        finally
        {
            Run.Signal(owningProcess, Run.SigCont);
        }
    }

    private static bool HasRestartedItself(int process)
    {
        try
        {
            return File.ReadAllText($"/proc/{process}/environ").Contains("RAFTQUEUE_RESTARTED=", StringComparison.Ordinal);
        }
        catch (IOException exception) when (exception.Message.Contains("No such process", StringComparison.Ordinal))
        {
            return false; // the process is in the middle of exec
        }
    }

    private static void CorruptPages(string path)
    {
        using FileStream file = File.Open(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
        for (long at = 2 * 4096 + 2000; at < file.Length; at += 4096)
        {
            file.Position = at;
            int value = file.ReadByte();
            file.Position = at;
            file.WriteByte((byte)(value ^ 255));
        }
    }

    private static async Task<int> EnqueueAsync(LocalCluster cluster, int before)
    {
        string lines = string.Concat(Enumerable.Range(before + 1, 1500).Select(i => $"{i}\n"));
        (await cluster.CommandWithInputAsync(lines, "enqueue", "kept", "-")).Ok();
        return before + 1500;
    }

    private static async Task KillAsync(LocalCluster cluster, int node)
    {
        int process = cluster.ProcessOf(node);
        Run.Signal(process, Run.SigKill);
        await Run.UntilAsync($"node {node} is restarted", () => Task.FromResult(cluster.ProcessOf(node) != process));
    }

    /// <summary>Checks that one flipped bit in the middle of the log is detected and its location reported.</summary>
    private static async Task AssertCorruptionIsDetectedAsync(LocalCluster cluster)
    {
        await cluster.StopAsync();
        string directory = Path.Combine(cluster.Data, "node1");
        string segment = Directory.GetFiles(Path.Combine(directory, "wal")).Order(StringComparer.Ordinal).First();
        await using (FileStream file = File.Open(segment, FileMode.Open, FileAccess.ReadWrite))
        {
            file.Position = 3 * 4096 + 60; // Every batch has a shard row here, whereas its padding has no checksum.
            int value = file.ReadByte();
            file.Position--;
            file.WriteByte((byte)(value ^ 1));
        }

        Run.Result check = await Run.ToEndAsync("check", directory);
        Assert.Equal(1, check.Code);
        Assert.Contains(Path.GetFileName(segment), check.Output, StringComparison.Ordinal);
    }
}
