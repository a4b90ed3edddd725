using System.Globalization;
using RaftQueue.Client;
using RaftQueue.Memory;
using RaftQueue.Harness;

// Usage: RaftQueue.Memory RAFTQUEUE DIRECTORY [--port N] [--seconds N] [--budget N]
const int BesideMiB = 512; // docs/operations/configuration.md grants it to a node beside its budget
string program = Path.GetFullPath(args[0]);
string directory = Path.GetFullPath(args[1]);
int port = Option("--port", 8810);
int budgetMiB = Option("--budget", 64);
TimeSpan duration = TimeSpan.FromSeconds(Option("--seconds", 10));
var verdict = new Verdict();
try
{
    foreach (int shards in (int[])[1, 16])
    {
        using Cluster cluster = Start($"heavy-{shards}", shards);
        string done = await new HeavyWork(cluster.All).RunAsync(duration);
        Console.WriteLine($"ordinary heavy work, shards: {shards}; {done}");
        foreach (ClusterNode node in cluster.All)
        {
            long peak = PeakMiB(node);
            verdict.Check($"node {node.Id} takes at most {budgetMiB + BesideMiB} MiB, not {peak}", peak <= budgetMiB + BesideMiB);
        }

        cluster.KillAll();
    }

    using Cluster attacked = Start("hostile", shards: 1);
    await SurviveAsync(attacked);
}
catch (Exception exception) when (exception is IOException or RaftQueueException)
{
    verdict.Check(exception.Message, false);
}

Console.WriteLine($"{verdict.Passed} passed, {verdict.Failed} failed");
return verdict.Failed == 0 && verdict.Passed > 0 ? 0 : 1;

// Memory is told, not judged: an operator gives the container a limit. All must live, serve the well-behaved, stop in order and have every job.
async Task SurviveAsync(Cluster cluster)
{
    var crowd = new HostileCrowd(cluster.All);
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
    foreach (ClusterNode node in cluster.All) PeakMiB(node);
    foreach (ClusterNode node in cluster.All) node.Send(Signals.Terminate);
    foreach (ClusterNode node in cluster.All) verdict.Check($"node {node.Id} lives and stops in order", node.WaitForEnd() == 0);
    cluster.Start(); // only what is on disk counts
    foreach (SteadyClient client in clients)
    {
        int missing = await client.CountMissingAsync();
        Console.WriteLine($"  a well-behaved client got {client.Acks:N0} acks through, and {missing:N0} of its {client.Confirmed:N0} confirmed jobs are missing");
        verdict.Check("acks get through", client.Acks > 0);
        verdict.Check("no confirmed job is missing", missing == 0);
    }

    cluster.KillAll();
}

Cluster Start(string name, int shards)
{
    var cluster = new Cluster(program, Path.Combine(directory, name), port, $"\"MemoryBudgetMiB\": {budgetMiB}, \"Shards\": {shards},");
    cluster.Start();
    return cluster;
}

// The most that was resident, as Linux counts it: no sampling that could miss a peak.
long PeakMiB(ClusterNode node)
{
    const string field = "VmHWM:";
    string line = File.ReadLines($"/proc/{node.ProcessId}/status").FirstOrDefault(line => line.StartsWith(field, StringComparison.Ordinal))
        ?? throw new IOException($"Node {node.Id} has ended; see {node.LogFile}.");
    long peak = long.Parse(line.AsSpan(field.Length).Trim().TrimEnd(" kB"), CultureInfo.InvariantCulture) / 1024;
    Console.WriteLine($"  node {node.Id} took at most {peak} MiB");
    return peak;
}

int Option(string name, int otherwise) => Array.IndexOf(args, name) is var at and >= 0 ? int.Parse(args[at + 1], CultureInfo.InvariantCulture) : otherwise;
