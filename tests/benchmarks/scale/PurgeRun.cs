using System.Diagnostics;
using System.Text.Json;
using RaftQueue.Bench;
using RaftQueue.Harness;

namespace RaftQueue.Scale;

/// <summary>
/// Measures how much a purge delays enqueues into another queue, in a cluster whose state is five times its memory budget.
/// </summary>
internal static class PurgeRun
{
    private const string Queue = "scheduled";
    private const int StateToBudget = 5;
    private const int MaxRatio = 5;
    private const int PagesPerMiB = 256;
    private const int JobsPerMiBOfBudget = 2_500; // Each round of loading adds about half of the budget.

    // The warm-up also lets the checkpoint that follows the loading finish, which would otherwise inflate the baseline.
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(12);
    private static readonly TimeSpan Baseline = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(30);

    public static void Run(ScaleOptions options, Verdict verdict)
    {
        using Cluster cluster = ScaleRun.Start(options, "purge");
        ClusterNode leader = cluster.WaitUntilCaughtUp();
        long jobs = Load(options, cluster, leader);

        var enqueues = new SteadyEnqueues(cluster, "other");
        long baselineStart;
        long purgeStart;
        long purgeEnd;
        using (enqueues)
        {
            Thread.Sleep(WarmUp);
            baselineStart = Stopwatch.GetTimestamp();
            Thread.Sleep(Baseline);
            purgeStart = Stopwatch.GetTimestamp();
            long purged = Purge(leader);
            purgeEnd = Stopwatch.GetTimestamp();
            verdict.Check($"the purge deletes all jobs: {purged:N0} of {jobs:N0}", purged == jobs);
        }

        double without = Report("without a purge", enqueues.LatenciesMs(baselineStart, purgeStart));
        double during = Report("during the purge", enqueues.LatenciesMs(purgeStart, purgeEnd));
        double seconds = Stopwatch.GetElapsedTime(purgeStart, purgeEnd).TotalSeconds;
        Console.WriteLine($"p99 ratio {during / without:0.0}; the purge took {seconds:0.0} s ({jobs / seconds:N0} jobs/s)");
        verdict.Check($"all enqueues succeed: {enqueues.Failures} failed", enqueues.Failures == 0);
        verdict.Check($"the purge raises the p99 of enqueues at most {MaxRatio} times", during <= MaxRatio * without);
        cluster.KillAll();
    }

    /// <summary>Enqueues scheduled jobs until the state is large enough, and returns their number.</summary>
    private static long Load(ScaleOptions options, Cluster cluster, ClusterNode leader)
    {
        var bench = new Bench(options.Program, cluster);
        long wanted = StateToBudget * options.BudgetMiB * PagesPerMiB;
        long round = JobsPerMiBOfBudget * options.BudgetMiB;
        long jobs = 0;
        long pages = 0;
        while (pages < wanted)
        {
            // After the first round, the size per job is known, so the remainder is loaded at once.
            long more = jobs == 0 ? round : ((((wanted - pages) * jobs / pages) / 1000) + 1) * 1000;
            bench.Load(Queue, more);
            jobs = leader.CountJobs(Queue, "scheduled", "ready") ?? throw new IOException("The queue cannot be read.");
            pages = ShardNumbers.Of(leader)?.Allocated ?? throw new IOException("The cluster status cannot be read.");
        }

        Console.WriteLine($"{jobs:N0} jobs of 100 bytes over 30 days in {pages / PagesPerMiB} MiB of pages");
        return jobs;
    }

    /// <summary>Purges the queue, waits until the operation is done, and returns the number of deleted jobs.</summary>
    private static long Purge(ClusterNode node)
    {
        using var socket = new HttpSocket(node.Address, RequestTimeout);
        JsonElement Call(string method, string path)
        {
            int status = socket.Exchange(HttpSocket.Request(node.Address, method, path, token: null, []));
            return status is 200 or 202
                ? JsonElement.Parse(socket.Body)
                : throw new IOException($"{method} {path} returned {status}.");
        }

        string id = Call("POST", $"/v1/queues/{Queue}/purge").GetProperty("operation").GetString()!;
        while (true)
        {
            JsonElement operation = Call("GET", $"/v1/operations/{id}");
            if (operation.GetProperty("state").GetString() == "done")
                return operation.GetProperty("changed").GetInt64();
            Thread.Sleep(100);
        }
    }

    /// <summary>Prints the percentiles of sorted latencies, and returns the p99.</summary>
    public static double Report(string label, double[] latenciesMs)
    {
        double Percentile(double quantile) => latenciesMs[(int)Math.Ceiling(latenciesMs.Length * quantile) - 1];
        Console.WriteLine(
            $"{SteadyEnqueues.PerSecond} enqueues/s {label}: p50 {Percentile(0.5):0.0} p90 {Percentile(0.9):0.0} "
                + $"p99 {Percentile(0.99):0.0} max {latenciesMs[^1]:0.0} ms ({latenciesMs.Length:N0} requests)"
        );
        return Percentile(0.99);
    }
}
