using System.Diagnostics;
using System.Text.Json;
using RaftQueue.Harness;

namespace RaftQueue.Scale;

/// <summary>
/// Compares this build with an earlier one, on a single node whose state is larger than its memory. Every turn starts from a copy
/// of one killed node's directory, so both builds replay the same log.
/// </summary>
internal sealed class DiskComparison(ScaleOptions options, string earlier)
{
    private const string Queue = "scheduled";
    private const int Rounds = 3;
    private const long ReplayedJobs = 30_000;
    private const long RescheduledJobs = 100_000;
    private static readonly TimeSpan Sample = TimeSpan.FromSeconds(4);
    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false });

    private readonly string _seed = Path.Combine(options.Directory, "seed");
    private readonly string _turn = Path.Combine(options.Directory, "turn");
    private readonly List<(string Row, string Program, double Value)> _results = [];

    public async Task RunAsync(Verdict verdict)
    {
        await PrepareAsync();
        for (int round = 0; round < Rounds; round++)
        {
            string[] programs = round % 2 == 0 ? [earlier, options.Program] : [options.Program, earlier];
            foreach (string program in programs)
                MeasureCached(program);
            foreach (string program in programs)
                await MeasureEmulatedAsync(program);
        }

        Dictionary<string, double> ratios = _results.Select(result => result.Row).Distinct().ToDictionary(row => row, Report);
        verdict.Check("a transfer is at least 5 times as fast", ratios["transfer, MiB/s"] >= 5);
        verdict.Check("a backup is at least 5 times as fast", ratios["backup, MiB/s"] >= 5);
        verdict.Check("rescheduling is at least 1.5 times as fast", ratios["reschedules/s"] >= 1.5);
        verdict.Check("a restart takes at most half the time", ratios["restart, s"] <= 0.5);
        verdict.Check("a cached reschedule takes at most 1.05 times the CPU time", ratios["cached reschedule, CPU µs"] <= 1.05);
    }

    private static async Task CheckpointAsync(ClusterNode node)
    {
        using HttpResponseMessage response = await Http.PostAsync(new Uri(node.Address, "/v1/cluster/checkpoint"), null);
        response.EnsureSuccessStatusCode();
    }

    /// <summary>Returns the rate at which a counter grows during a sample, or until it returns that it has finished.</summary>
    private static async Task<double> RateAsync(Func<Task<(double Total, bool IsFinished)>> advance)
    {
        (double first, _) = await advance();
        long start = Stopwatch.GetTimestamp();
        (double Total, bool IsFinished) last;
        do
        {
            last = await advance();
        } while (!last.IsFinished && Stopwatch.GetElapsedTime(start) < Sample);
        return (last.Total - first) / Stopwatch.GetElapsedTime(start).TotalSeconds;
    }

    private double Report(string row)
    {
        double[] ValuesOf(string program) =>
            [.. _results.Where(each => each.Row == row && each.Program == program).Select(each => each.Value).Order()];
        (double[] before, double[] now) = (ValuesOf(earlier), ValuesOf(options.Program));
        double ratio = now[Rounds / 2] / before[Rounds / 2];
        string Text(double[] values) =>
            string.Join(" ", values.Select(value => value.ToString(value < 100 ? "0.0" : "N0", null)));
        Console.WriteLine($"{row, -40} earlier {Text(before), -24} now {Text(now), -24} {ratio:0.00} times");
        return ratio;
    }

    private async Task PrepareAsync()
    {
        using var cluster = new Cluster([new ScaleNode(options, earlier, _turn, id: 1, nodes: 1) { Iops = null }]);
        Directory.CreateDirectory(_turn);
        cluster.Start();
        var bench = new Bench(options.Program, cluster);
        bench.Load(Queue, options.Jobs);
        bench.RescheduleJobs(Queue, options.Jobs / 4);
        await CheckpointAsync(cluster.All[0]);
        bench.RescheduleJobs(Queue, ReplayedJobs);
        cluster.KillAll();
        Tool.Run("sh", ["-ec", "rm -rf \"$1\"; mv \"$0\" \"$1\"", _turn, _seed]);
    }

    private ScaleNode Copy(string program, long? iops)
    {
        Tool.Run("sh", ["-ec", "rm -rf \"$1\"; cp -a \"$0\" \"$1\"; sync", _seed, _turn]);
        return new ScaleNode(options, program, _turn, id: 1, nodes: 1) { Iops = iops };
    }

    private void MeasureCached(string program)
    {
        using var cluster = new Cluster([Copy(program, iops: null)]);
        cluster.Start();
        var bench = new Bench(options.Program, cluster);
        bench.RescheduleJobs(Queue, RescheduledJobs);
        using var process = Process.GetProcessById(cluster.All[0].ProcessId);
        TimeSpan before = process.TotalProcessorTime;
        bench.RescheduleJobs(Queue, 3 * RescheduledJobs);
        process.Refresh();
        double microseconds = (process.TotalProcessorTime - before).TotalMicroseconds / (3 * RescheduledJobs);
        _results.Add(("cached reschedule, CPU µs", program, microseconds));
    }

    private async Task MeasureEmulatedAsync(string program)
    {
        ScaleNode node = Copy(program, options.Iops ?? 16_000);
        using var cluster = new Cluster([node]);
        Add("restart, s", cluster.Start().TotalSeconds);
        Add("restart, unannounced reads", node.DiskRequests.Unannounced);

        var bench = new Bench(options.Program, cluster);
        bench.RescheduleJobs(Queue, RescheduledJobs / 2);
        (long all, long unannounced) = node.DiskRequests;
        Add("reschedules/s", bench.RescheduleJobs(Queue, RescheduledJobs).GetProperty("jobsPerSecond").GetDouble());
        Add("reads per 1,000 reschedules", (node.DiskRequests.All - all) * 1000.0 / RescheduledJobs);
        Add("  of those, unannounced", (node.DiskRequests.Unannounced - unannounced) * 1000.0 / RescheduledJobs);

        await CheckpointAsync(node);
        Add("backup, MiB/s", await BackupAsync(node));
        Add("search by payload, reads/s", await SearchAsync(node));
        using Process other = bench.StartOtherWork((long)Sample.TotalSeconds);
        Add("transfer, MiB/s", await TransferAsync(node, program));
        Add("enqueues meanwhile, p99 ms", bench.Result(other).GetProperty("enqueue").GetProperty("p99Ms").GetDouble());

        void Add(string row, double value) => _results.Add((row, program, value));
    }

    private static async Task<double> BackupAsync(ClusterNode node)
    {
        await using Stream backup = await Http.GetStreamAsync(new Uri(node.Address, "/v1/cluster/backup"));
        byte[] buffer = new byte[256 * 1024];
        double totalMiB = 0;
        return await RateAsync(async () =>
        {
            int count = await backup.ReadAsync(buffer);
            return (totalMiB += count / 1048576.0, count == 0);
        });
    }

    /// <summary>A search reports only whole percents, so its reads measure its progress.</summary>
    private static async Task<double> SearchAsync(ScaleNode node)
    {
        string cursor = "";
        return await RateAsync(async () =>
        {
            string text = await Http.GetStringAsync(new Uri(node.Address, $"/v1/jobs?payloadContains=needle{cursor}"));
            bool hasMore = JsonElement.Parse(text).TryGetProperty("next", out JsonElement next);
            cursor = $"&cursor={next}";
            return (node.DiskRequests.All, !hasMore);
        });
    }

    private async Task<double> TransferAsync(ClusterNode node, string program)
    {
        using var joining = new ScaleNode(options, program, _turn, id: 2, nodes: 2, "\"Join\": true, ") { Iops = null };
        joining.Start();
        var member = new
        {
            id = 2,
            peer = joining.Endpoints.Peer,
            http = joining.Endpoints.Http,
        };
        using HttpResponseMessage response = await Http.PostAsJsonAsync(new Uri(node.Address, "/v1/cluster/members"), member);
        response.EnsureSuccessStatusCode();
        for (long start = Stopwatch.GetTimestamp(); FetchedMiB() is null or 0; await Task.Delay(20))
        {
            if (Stopwatch.GetElapsedTime(start) > TimeSpan.FromMinutes(1))
                throw new IOException($"No transfer began; see {joining.LogFile}.");
        }

        return await RateAsync(async () =>
        {
            await Task.Delay(100);
            return (FetchedMiB() ?? throw new IOException("The transfer was too short to measure. Use more jobs."), false);
        });

        double? FetchedMiB() =>
            joining.TryGet("/v1/cluster", out byte[] body)
            && JsonElement.Parse(body).GetProperty("shards")[0].TryGetProperty("transfer", out JsonElement transfer)
                ? transfer.GetProperty("bytes").GetInt64() / 1048576.0
                : null;
    }
}
