using System.Globalization;
using System.Net.Sockets;
using RaftQueue.Client;
using RaftQueue.Harness;
using RaftQueue.Memory;

// Usage: RaftQueue.Memory RAFTQUEUE DIRECTORY [--port N] [--seconds N] [--budget N] [--only-unread]
const int OverheadMiB = 512; // the overhead that docs/operations/configuration.md allows a node in addition to its budget
string program = Path.GetFullPath(args[0]);
string directory = Path.GetFullPath(args[1]);
int port = Option("--port", 8810);
int budgetMiB = Option("--budget", 64);
TimeSpan duration = TimeSpan.FromSeconds(Option("--seconds", 10));
var verdict = new Verdict();
try
{
    if (!args.Contains("--only-unread", StringComparer.Ordinal))
    {
        await WorkHeavilyAsync();
        using Cluster attacked = Start("hostile", shards: 1);
        await SurviveAsync(attacked);
    }

    await SurviveUnreadResponsesAsync();
}
catch (Exception exception) when (exception is IOException or SocketException or RaftQueueException)
{
    verdict.Check(exception.Message, false);
}

Console.WriteLine($"{verdict.Passed} passed, {verdict.Failed} failed");
return verdict.Failed == 0 && verdict.Passed > 0 ? 0 : 1;

async Task WorkHeavilyAsync()
{
    foreach (int shards in (int[])[1, 16])
    {
        using Cluster cluster = Start($"heavy-{shards}", shards);
        string done = await new HeavyWork(cluster.All).RunAsync(duration);
        Console.WriteLine($"ordinary heavy work, shards: {shards}; {done}");
        foreach (ClusterNode node in cluster.All)
        {
            long peak = PeakMiB(node);
            verdict.Check(
                $"node {node.Id} uses at most {budgetMiB + OverheadMiB} MiB (peak {peak})",
                peak <= budgetMiB + OverheadMiB
            );
        }

        cluster.KillAll();
    }
}

// The Helm chart's limit is the default budget plus the overhead, so the node must stay within the overhead here too.
async Task SurviveUnreadResponsesAsync()
{
    const long ChartLimitBytes = 1536L << 20;

    // In a container, the runtime limits its heap to 75% of the memory.
    Environment.SetEnvironmentVariable("DOTNET_GCHeapHardLimit", $"{ChartLimitBytes / 4 * 3:X}");
    using var cluster = new Cluster(
        program,
        Path.Combine(directory, "unread"),
        [new NodeEndpoints("127.0.0.1", port, port + 1)],
        $"\"MemoryBudgetMiB\": {budgetMiB}, \"AdminToken\": \"{UnreadResponses.AdminToken}\","
    );
    cluster.Start();
    Console.WriteLine("connections that do not read");
    using var clients = new UnreadResponses(cluster.All[0], verdict);
    await clients.RunAsync(duration);
    long peak = PeakMiB(cluster.All[0]);
    verdict.Check(
        $"the node uses at most {budgetMiB + OverheadMiB} MiB (peak {peak}, and {clients.PeakSocketMiB} in sockets)",
        peak + clients.PeakSocketMiB <= budgetMiB + OverheadMiB
    );
}

// Runs hostile clients against the cluster. All nodes must survive, serve well-behaved clients, shut down gracefully and keep
// every job. Memory use is reported but not checked, because an operator limits the container.
async Task SurviveAsync(Cluster cluster)
{
    var crowd = new HostileClients(cluster.All);
    SteadyClient[] clients = [.. cluster.All.Select(node => new SteadyClient(node.Address))];
    using (var end = new CancellationTokenSource())
    {
        Task hostile = crowd.RunAsync(end.Token);
        try
        {
            await Task.WhenAll(clients.Select(client => client.WorkAsync(duration)));
        }
        finally
        {
            await end.CancelAsync();
            await hostile;
        }
    }

    Console.WriteLine($"hostile load; {crowd}");
    foreach (ClusterNode node in cluster.All)
        PeakMiB(node);
    foreach (ClusterNode node in cluster.All)
        node.Send(Signals.Terminate);
    foreach (ClusterNode node in cluster.All)
        verdict.Check($"node {node.Id} survives and shuts down gracefully", node.WaitForExit() == 0);
    cluster.Start(); // restart, so that only data on disk counts
    foreach (SteadyClient client in clients)
    {
        int missing = await client.CountMissingAsync();
        Console.WriteLine(
            $"  a well-behaved client completed {client.Acks:N0} acks, "
                + $"and {missing:N0} of its {client.Confirmed:N0} confirmed jobs are missing"
        );
        verdict.Check("at least half of the rounds ack a job", 2 * client.Acks >= client.Confirmed - client.Acks);
        verdict.Check("no confirmed job is missing", missing == 0);
    }

    cluster.KillAll();
}

Cluster Start(string name, int shards)
{
    var cluster = new Cluster(
        program,
        Path.Combine(directory, name),
        port,
        $"\"MemoryBudgetMiB\": {budgetMiB}, \"Shards\": {shards},"
    );
    cluster.Start();
    return cluster;
}

// Returns the peak resident memory as recorded by Linux, because sampling could miss a peak.
long PeakMiB(ClusterNode node)
{
    const string field = "VmHWM:";
    string line = File.ReadLines($"/proc/{node.ProcessId}/status")
        .FirstOrDefault(line => line.StartsWith(field, StringComparison.Ordinal))
        ?? throw new IOException($"Node {node.Id} has exited; see {node.LogFile}.");
    long peak = long.Parse(line.AsSpan(field.Length).Trim().TrimEnd(" kB"), CultureInfo.InvariantCulture) / 1024;
    Console.WriteLine($"  node {node.Id} peaked at {peak} MiB");
    return peak;
}

int Option(string name, int fallback) =>
    Array.IndexOf(args, name) is var at and >= 0 ? int.Parse(args[at + 1], CultureInfo.InvariantCulture) : fallback;
