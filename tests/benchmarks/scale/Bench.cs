using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using RaftQueue.Harness;

namespace RaftQueue.Scale;

/// <summary>Runs <c>raftqueue bench</c> in separate processes.</summary>
internal sealed class Bench(string program, Cluster cluster)
{
    private const int Batch = 100;
    private const int LoadBatch = 1000;
    private const string Month = "30d";

    /// <summary>Enqueues 100-byte jobs with random delays of up to 30 days.</summary>
    public JsonElement Load(string queue, long jobs) =>
        Run("enqueue", queue, "--jobs", Text(jobs), "--batch", Text(LoadBatch), "--connections", "4", "--delay-over", Month);

    /// <summary>Enqueues jobs that are all due at the same time.</summary>
    public JsonElement LoadDueAt(string queue, long jobs, DateTimeOffset due) =>
        Run(
            "enqueue",
            queue,
            "--jobs",
            Text(jobs),
            "--batch",
            Text(LoadBatch),
            "--connections",
            "4",
            "--run-at",
            due.ToString("O", CultureInfo.InvariantCulture)
        );

    /// <summary>Enqueues, leases and acks 1 MB jobs in batches of three, over 48 connections to all nodes.</summary>
    public JsonElement Large(string queue, long seconds) =>
        Run(
            "cycle",
            queue,
            "--seconds",
            Text(seconds),
            "--payload-bytes",
            "1000000",
            "--batch",
            "3",
            "--connections",
            "48",
            "--any"
        );

    /// <summary>Leases the jobs that are due next and reschedules them.</summary>
    /// <param name="rate">The jobs per second, or null for as many as possible.</param>
    public JsonElement Reschedule(string queue, long seconds, long? rate)
    {
        using Process process = StartRescheduling(queue, seconds, rate);
        return Result(process);
    }

    /// <summary>Leases and reschedules a number of jobs as fast as possible.</summary>
    public JsonElement RescheduleJobs(string queue, long jobs) =>
        Run("reschedule", queue, "--jobs", Text(jobs), "--batch", Text(Batch), "--connections", "16");

    /// <summary>Starts the rescheduling load in the background.</summary>
    public Process StartRescheduling(string queue, long seconds, long? rate) =>
        Start(
            "reschedule",
            queue,
            cluster.Running,
            [
                .. new[] { "--seconds", Text(seconds), "--batch", Text(Batch), "--connections", "16" },
                .. rate is { } wanted ? ["--rate", Text(wanted)] : Array.Empty<string>(),
            ]
        );

    /// <summary>Starts enqueuing 200 single jobs per second, to measure the latency that other clients see.</summary>
    /// <remarks>
    /// Uses several connections. If requests took longer than their 5 ms interval, a single connection would fall behind and only
    /// its backlog would be measured.
    /// </remarks>
    /// <param name="at">The only node to use, or null for any running node.</param>
    public Process StartOtherWork(long seconds, ClusterNode? at = null) =>
        Start(
            "enqueue",
            "other",
            at is null ? cluster.Running : [at],
            "--seconds",
            Text(seconds),
            "--connections",
            "16",
            "--rate",
            "200"
        );

    /// <summary>Purges a queue, waits for completion and returns the exit code.</summary>
    public int Purge(string queue)
    {
        var start = new ProcessStartInfo(program) { UseShellExecute = false };
        foreach (
            string argument in new[]
            {
                "queues",
                "purge",
                queue,
                "--server",
                string.Join(',', cluster.Running.Select(node => node.Address)),
            }
        )
        {
            start.ArgumentList.Add(argument);
        }

        using Process process = Process.Start(start)!;
        process.WaitForExit();
        return process.ExitCode;
    }

    public JsonElement Result(Process bench)
    {
        string output = bench.StandardOutput.ReadToEnd();
        bench.WaitForExit();
        if (output.Length == 0)
            throw new IOException($"A bench run exited with code {bench.ExitCode} and printed nothing.");
        return JsonElement.Parse(output);
    }

    public static string Latencies(JsonElement report, string request)
    {
        JsonElement row = report.GetProperty(request);
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{request} p50 {row.GetProperty("p50Ms").GetDouble():0.0} p99 {row.GetProperty("p99Ms").GetDouble():0.0} "
                + $"max {row.GetProperty("maxMs").GetDouble():0.0} ms"
        );
    }

    private JsonElement Run(string mode, string queue, params string[] more)
    {
        using Process process = Start(mode, queue, cluster.Running, more);
        return Result(process);
    }

    private Process Start(string mode, string queue, IReadOnlyList<ClusterNode> through, params string[] more)
    {
        var start = new ProcessStartInfo(program) { RedirectStandardOutput = true, UseShellExecute = false };
        foreach (
            string argument in new[]
            {
                "bench",
                mode,
                "--queue",
                queue,
                "--json",
                "--server",
                string.Join(',', through.Select(node => node.Address)),
            }
        )
        {
            start.ArgumentList.Add(argument);
        }

        foreach (string argument in more)
            start.ArgumentList.Add(argument);
        return Process.Start(start)!;
    }

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);
}
