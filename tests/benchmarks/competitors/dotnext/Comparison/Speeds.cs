using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using RaftQueue.Harness;

namespace RaftQueue.PeerOnDotNext.Comparison;

/// <summary>
/// Runs <c>raftqueue bench enqueue</c> on the clusters alternately, because the machine's performance varies over time.
/// </summary>
/// <param name="program">The path of the raftqueue executable.</param>
/// <param name="clusters">The clusters, which must be running.</param>
internal sealed class Speeds(string program, IReadOnlyList<Cluster> clusters)
{
    private const int SecondsPerRun = 2;

    /// <summary>Returns the median of all rounds for each cluster.</summary>
    public IReadOnlyList<Speed> Measure(int connections, int batch, int rounds)
    {
        var runs = clusters.Select(_ => new List<Speed>()).ToList();
        for (int round = 0; round < rounds; round++)
        {
            for (int at = 0; at < clusters.Count; at++)
                runs[at].Add(Run(clusters[at], connections, batch));
        }

        return
        [
            .. runs.Select(all => new Speed(
                Figures.Median(all.Select(run => run.JobsPerSecond)),
                Figures.Median(all.Select(run => run.P50Ms)),
                Figures.Median(all.Select(run => run.P99Ms))
            )),
        ];
    }

    private Speed Run(Cluster cluster, int connections, int batch)
    {
        var start = new ProcessStartInfo(program) { RedirectStandardOutput = true, UseShellExecute = false };
        string servers = string.Join(',', cluster.All.Select(node => node.Address));
        object[] arguments =
        [
            "bench",
            "enqueue",
            "--json",
            "--queue",
            "speed",
            "--server",
            servers,
            "--seconds",
            SecondsPerRun,
            "--connections",
            connections,
            "--batch",
            batch,
        ];
        foreach (object argument in arguments)
            start.ArgumentList.Add(Convert.ToString(argument, CultureInfo.InvariantCulture)!);
        using Process bench = Process.Start(start)!;
        string output = bench.StandardOutput.ReadToEnd();
        bench.WaitForExit();
        if (output.Length == 0)
            throw new IOException($"A bench run exited with code {bench.ExitCode} and printed nothing.");
        using JsonDocument report = JsonDocument.Parse(output);
        JsonElement latencies = report.RootElement.GetProperty("enqueue");
        return new Speed(
            report.RootElement.GetProperty("jobsPerSecond").GetDouble(),
            latencies.GetProperty("p50Ms").GetDouble(),
            latencies.GetProperty("p99Ms").GetDouble()
        );
    }
}
