using System.Diagnostics;
using System.Text.Json;
using RaftQueue.Bench;
using RaftQueue.Harness;

namespace RaftQueue.Scale;

/// <summary>Measures how much searches by payload text on the leader delay enqueues into another queue.</summary>
internal static class SearchRun
{
    private const string Queue = "scheduled";
    private const int MaxRatio = 2;

    // The warm-up also lets the checkpoint that follows the loading finish, which would otherwise inflate the baseline.
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(12);
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(30);

    public static void Run(ScaleOptions options, Verdict verdict)
    {
        using Cluster cluster = ScaleRun.Start(options, "search");
        ClusterNode leader = cluster.WaitUntilCaughtUp();
        new Bench(options.Program, cluster).Load(Queue, options.Jobs);
        using (var socket = new HttpSocket(leader.Address, RequestTimeout))
            Call(socket, leader, "POST", $"/v1/queues/{Queue}/jobs", """{"payload":"a needle"}"""u8.ToArray());

        var enqueues = new SteadyEnqueues(cluster, "other");
        var searches = new List<(int Found, int Reports)>();
        long baselineStart;
        long searchStart;
        long searchEnd;
        using (enqueues)
        {
            Thread.Sleep(WarmUp);
            baselineStart = Stopwatch.GetTimestamp();
            Thread.Sleep(Period);
            searchStart = Stopwatch.GetTimestamp();
            while (Stopwatch.GetElapsedTime(searchStart) < Period)
                searches.Add(Search(leader));
            searchEnd = Stopwatch.GetTimestamp();
        }

        double without = PurgeRun.Report("without a search", enqueues.LatenciesMs(baselineStart, searchStart));
        double during = PurgeRun.Report("during searches", enqueues.LatenciesMs(searchStart, searchEnd));
        double seconds = Stopwatch.GetElapsedTime(searchStart, searchEnd).TotalSeconds / searches.Count;
        Console.WriteLine($"p99 ratio {during / without:0.0}; a search through {options.Jobs:N0} jobs took {seconds:0.0} s");
        verdict.Check($"each of {searches.Count} searches finds the job", searches.TrueForAll(search => search.Found == 1));
        verdict.Check($"a search reports its progress: {searches[0].Reports} times", searches[0].Reports > 0);
        verdict.Check($"all enqueues succeed: {enqueues.Failures} failed", enqueues.Failures == 0);
        verdict.Check($"a search raises the p99 of enqueues at most {MaxRatio} times", during <= MaxRatio * without);
        cluster.KillAll();
    }

    /// <summary>Reads all pages of a search, and returns the number of jobs and of pages that reported progress.</summary>
    private static (int Found, int Reports) Search(ClusterNode node)
    {
        using var socket = new HttpSocket(node.Address, RequestTimeout);
        (int found, int reports) = (0, 0);
        for (string? cursor = ""; cursor is not null; )
        {
            JsonElement page = Call(socket, node, "GET", $"/v1/jobs?payloadContains=needle{cursor}", []);
            found += page.GetProperty("jobs").GetArrayLength();
            reports += page.TryGetProperty("searchedPercent", out _) ? 1 : 0;
            cursor = page.TryGetProperty("next", out JsonElement next) ? $"&cursor={next}" : null;
        }

        return (found, reports);
    }

    private static JsonElement Call(HttpSocket socket, ClusterNode node, string method, string path, byte[] body)
    {
        int status = socket.Exchange(HttpSocket.Request(node.Address, method, path, token: null, body));
        return status is 200 or 201
            ? JsonElement.Parse(socket.Body)
            : throw new IOException($"{method} {path} returned {status}.");
    }
}
