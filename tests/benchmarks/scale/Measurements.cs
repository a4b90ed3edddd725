using System.Diagnostics;
using System.Text.Json;
using RaftQueue.Harness;

namespace RaftQueue.Scale;

/// <summary>
/// Measures a running cluster's memory, storage and job counts from outside its processes, using /proc, the data directories and
/// the HTTP API.
/// </summary>
internal sealed class Measurements(Cluster cluster, Verdict verdict, ScaleOptions options)
{
    private const long OverheadMiB = 300;

    /// <summary>
    /// Prints each node's resident memory and checks that its peak never exceeded the configured memory budget plus 300 MiB.
    /// </summary>
    public void Resident(string label)
    {
        foreach (ClusterNode node in cluster.Running)
        {
            double mib = Process.GetProcessById(node.ProcessId).WorkingSet64 / 1048576.0;
            double highest = Field($"/proc/{node.ProcessId}/status", "VmHWM:") / 1024.0;
            Console.WriteLine(
                $"  {label}: node {node.Id} resident {mib:0} MiB (highest {highest:0}), "
                    + $"data {DirectoryMiB(Path.Combine(node.DataDirectory, "shard-0")):0} MiB, "
                    + $"log {DirectoryMiB(Path.Combine(node.DataDirectory, "wal")):0} MiB, read from disk "
                    + $"{ReadMiB(node, "read_bytes:"):0} MiB of {ReadMiB(node, "rchar:"):0} MiB requested (the rest came "
                    + $"from the page cache)"
            );
            verdict.Check(
                $"{label}: node {node.Id} stays within budget + {OverheadMiB} MiB (peak {highest:0} MiB)",
                highest <= options.BudgetMiB + OverheadMiB
            );
        }
    }

    /// <summary>
    /// Prints the storage per job on each node, the additional space in the checkpoint file, and the size of the log.
    /// </summary>
    public void PrintStorage(long jobs)
    {
        foreach (ClusterNode node in cluster.Running)
        {
            if (ShardNumbers.Of(node) is not { } numbers)
                continue;
            double live = numbers.Allocated * 4096.0;
            // Before the first checkpoint, the file may be smaller than the live state.
            double file = new FileInfo(Path.Combine(node.DataDirectory, "shard-0", "checkpoint")).Length;
            Console.WriteLine(
                $"  node {node.Id}: {live / jobs:0.0} bytes per job in {numbers.Allocated:N0} pages, "
                    + $"{numbers.Resident:N0} of them in memory, {numbers.ColdReads:N0} cold reads; "
                    + $"stale and free space in the file {Math.Max(0, file - live) / 1048576:0} MiB ({file / live:0.00} "
                    + $"times the state), log {DirectoryMiB(Path.Combine(node.DataDirectory, "wal")):0} MiB"
            );
        }

        Console.WriteLine(
            $"  page cache of the machine {Field("/proc/meminfo", "Cached:") / 1024:0} MiB, "
                + $"free {Field("/proc/meminfo", "MemFree:") / 1024:0} MiB"
        );
    }

    /// <summary>Returns the number of a queue's jobs in the given states, from a single consistent read.</summary>
    public long Count(string queue, params string[] states)
    {
        if (!cluster.Running[0].TryGet($"/v1/queues/{queue}", out byte[] body))
            throw new IOException($"Queue {queue} cannot be read.");
        using JsonDocument document = JsonDocument.Parse(body);
        JsonElement counts = document.RootElement.GetProperty("counts");
        return states.Sum(state => counts.GetProperty(state).GetInt64());
    }

    /// <summary>Returns the term of the only shard, as reported by the first running node.</summary>
    public long Term()
    {
        if (!cluster.Running[0].TryGet("/v1/cluster", out byte[] body))
            throw new IOException("The cluster status cannot be read.");
        using JsonDocument document = JsonDocument.Parse(body);
        return document.RootElement.GetProperty("shards")[0].GetProperty("term").GetInt64();
    }

    /// <summary>
    /// Runs <c>raftqueue check</c> on a stopped node and prints its page count and the bytes per job. Returns true if the check
    /// passes.
    /// </summary>
    public bool Check(ClusterNode node, long jobs)
    {
        var start = new ProcessStartInfo(options.Program)
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            UseShellExecute = false,
        };
        foreach (string argument in new[] { "check", node.DataDirectory })
            start.ArgumentList.Add(argument);
        long begin = Stopwatch.GetTimestamp();
        using Process process = Process.Start(start)!;
        Task<string> output = process.StandardOutput.ReadToEndAsync();
        string progress = process.StandardError.ReadToEnd();
        process.WaitForExit();
        string[] lines = progress.Split('\n');
        long pages = lines
            .Where(line =>
                line.Contains("checkpoint at index", StringComparison.Ordinal)
                && line.EndsWith(" pages", StringComparison.Ordinal)
            )
            .Select(line => long.Parse(line[(line.LastIndexOf(", ", StringComparison.Ordinal) + 2)..^6]))
            .FirstOrDefault();
        Console.WriteLine(
            $"  check of node {node.Id}: exit {process.ExitCode} after {Stopwatch.GetElapsedTime(begin).TotalSeconds:0.0} s; "
                + $"{pages:N0} pages in the newest checkpoint, {4096.0 * pages / jobs:0.0} bytes per job"
        );
        if (process.ExitCode != 0)
            Console.WriteLine(output.GetAwaiter().GetResult());
        return process.ExitCode == 0;
    }

    private static double DirectoryMiB(string directory) =>
        Directory.Exists(directory)
            ? Directory.EnumerateFiles(directory, "*", SearchOption.AllDirectories).Sum(file => new FileInfo(file).Length)
                / 1048576.0
            : 0;

    private static double ReadMiB(ClusterNode node, string field) => Field($"/proc/{node.ProcessId}/io", field) / 1048576.0;

    private static double Field(string file, string name)
    {
        string? line = File.ReadLines(file).FirstOrDefault(line => line.StartsWith(name, StringComparison.Ordinal));
        return line is null ? 0 : double.Parse(line.AsSpan(name.Length).Trim().TrimEnd(" kB"));
    }
}
