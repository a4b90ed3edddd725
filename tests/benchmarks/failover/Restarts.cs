using System.Diagnostics;
using System.Text.Json;
using RaftQueue.Bench;
using RaftQueue.Harness;

namespace RaftQueue.FailoverTimes;

/// <summary>
/// Measures how long three killed nodes take to restart. The time depends on how much log follows the last checkpoint, so each
/// run fills a new cluster with the same number of jobs and forces a checkpoint at a different point.
/// </summary>
internal sealed class Restarts(string program, string directory, int port, int jobs, Verdict verdict)
{
    private const string Queue = "waiting";
    private const int JobsPerPoll = 10 * Jobs.Batch;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    // The interval varies between runs, and a run that exceeds it replays little. Several runs are therefore close to its end.
    private static readonly int[] PercentagesOfInterval = [0, 25, 50, 75, 85, 90, 95, 99];

    public void Run()
    {
        long interval = MeasureCheckpointInterval();
        var results = new List<RestartResult>();
        foreach (int percentage in PercentagesOfInterval)
            results.Add(Restart((int)(interval * percentage / 100 / Jobs.Batch) * Jobs.Batch));
        Console.WriteLine($"worst of {results.Count} restarts with {jobs:N0} jobs: {results.MaxBy(result => result.Elapsed)}");
    }

    /// <summary>Returns how many jobs are enqueued before every node has completed an automatic checkpoint.</summary>
    private int MeasureCheckpointInterval()
    {
        using Cluster cluster = StartEmptyCluster();
        ClusterNode leader = cluster.WaitUntilCaughtUp();
        for (int enqueued = JobsPerPoll; enqueued <= jobs; enqueued += JobsPerPoll)
        {
            Jobs.Fill(leader, Queue, JobsPerPoll);
            if (cluster.All.All(node => CheckpointIndex(node) > 0))
            {
                Console.WriteLine($"all nodes completed an automatic checkpoint after {enqueued:N0} jobs");
                return enqueued;
            }
        }

        Console.WriteLine($"no automatic checkpoint completed within {jobs:N0} jobs, so a replay can be longer than these");
        return jobs;
    }

    private RestartResult Restart(int jobsAfterCheckpoint)
    {
        using Cluster cluster = StartEmptyCluster();
        Jobs.Fill(cluster.WaitUntilCaughtUp(), Queue, jobs - jobsAfterCheckpoint);
        ForceCheckpoint(cluster);
        Jobs.Fill(cluster.WaitUntilCaughtUp(), Queue, jobsAfterCheckpoint);
        cluster.WaitUntilCaughtUp();
        string memoryBefore = ResidentMemory(cluster);
        cluster.KillAll();
        var result = RestartResult.Measure(cluster.All, cluster.Start);
        Console.WriteLine($"all three killed {jobsAfterCheckpoint:N0} jobs after a forced checkpoint: {result}");
        long found = Jobs.CountReady(cluster.WaitUntilCaughtUp(), Queue);
        verdict.Check($"all {jobs:N0} waiting jobs survive the restart (found {found:N0})", found == jobs);
        Console.WriteLine($"  resident memory: {memoryBefore} MiB before, {ResidentMemory(cluster)} MiB after");
        return result;
    }

    private Cluster StartEmptyCluster()
    {
        var cluster = new Cluster(program, directory, port);
        foreach (ClusterNode node in cluster.All.Where(node => Directory.Exists(node.DataDirectory)))
            Directory.Delete(node.DataDirectory, recursive: true);
        try
        {
            cluster.Start();
            return cluster;
        }
        catch
        {
            cluster.Dispose();
            throw;
        }
    }

    private static void ForceCheckpoint(Cluster cluster)
    {
        ClusterNode leader = cluster.WaitUntilCaughtUp();
        long last = leader.State()?.Last ?? throw new IOException("The leader did not report its state.");
        using var socket = new HttpSocket(leader.Address, Timeout);
        long start = Stopwatch.GetTimestamp();
        // A node that is still writing an earlier checkpoint skips the requested one, so the request is repeated.
        while (cluster.All.Any(node => CheckpointIndex(node) < last))
        {
            int status = socket.Exchange(HttpSocket.Request(leader.Address, "POST", "/v1/cluster/checkpoint", null, "{}"u8));
            if (Stopwatch.GetElapsedTime(start) > Timeout)
                throw new IOException($"Not all nodes wrote a checkpoint. The last request returned {status}.");
            Thread.Sleep(TimeSpan.FromSeconds(1));
        }
    }

    private static long CheckpointIndex(ClusterNode node)
    {
        if (!node.TryGet("/v1/cluster", out byte[] body))
            return 0;
        using JsonDocument document = JsonDocument.Parse(body);
        JsonElement pages = document.RootElement.GetProperty("shards")[0].GetProperty("pages");
        return pages.TryGetProperty("checkpoint", out JsonElement checkpoint) ? checkpoint.GetProperty("index").GetInt64() : 0;
    }

    private static string ResidentMemory(Cluster cluster) =>
        string.Join(", ", cluster.All.Select(node => Process.GetProcessById(node.ProcessId).WorkingSet64 >> 20));
}
