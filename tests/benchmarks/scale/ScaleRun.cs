using System.Diagnostics;
using System.Text;
using System.Text.Json;
using RaftQueue.Harness;

namespace RaftQueue.Scale;

/// <summary>The phases of a scale run, which execute in sequence on one cluster.</summary>
internal sealed class ScaleRun
{
    private const string Queue = "scheduled";
    private const int MaxRateSeconds = 20;
    private const int MaxOtherSeconds = 120;
    private const int MaxKills = 5;
    private const int SecondsBetweenKills = 15;
    private const int SecondsForStart = 10;
    private const int SecondsOfLargeRequests = 10;
    private static readonly TimeSpan RepairTimeout = TimeSpan.FromMinutes(20);

    private readonly ScaleOptions _options;
    private readonly Verdict _verdict;
    private readonly Cluster _cluster;
    private readonly Bench _bench;
    private readonly Measurements _measurements;

    private ScaleRun(ScaleOptions options, Verdict verdict, Cluster cluster)
    {
        _options = options;
        _verdict = verdict;
        _cluster = cluster;
        _bench = new Bench(options.Program, cluster);
        _measurements = new Measurements(cluster, verdict, options);
    }

    /// <summary>Runs the baseline with few jobs, for comparison with the large cluster.</summary>
    public static void Few(ScaleOptions options, Verdict verdict)
    {
        using Cluster cluster = Start(options, "few");
        var run = new ScaleRun(options, verdict, cluster);
        run.Load(options.FewJobs);
        run.Churn(options.FewJobs, Math.Min(options.Seconds, 60));
        cluster.KillAll();
    }

    /// <summary>Checks memory use under many concurrent multi-megabyte requests, on a cluster with few jobs.</summary>
    public static void Large(ScaleOptions options, Verdict verdict)
    {
        using Cluster cluster = Start(options, "large");
        var run = new ScaleRun(options, verdict, cluster);
        run.Load(Math.Min(options.Jobs, 200_000));
        run.LargeRequests();
        cluster.KillAll();
    }

    public static void Many(ScaleOptions options, Verdict verdict)
    {
        using Cluster cluster = Start(options, "many");
        using ClusterSamples? samples = options.Samples
            ? new ClusterSamples(cluster, Path.Combine(options.Directory, "many"))
            : null;
        var run = new ScaleRun(options, verdict, cluster);
        run.Load(options.Jobs);
        run.Churn(options.Jobs, options.Seconds);
        run.DueTogether();
        run.Restart();
        run.RestartUnderLoad();
        run.Replace();
        run.CheckDataDirectory();
        run.Purge();
    }

    public static Cluster Start(ScaleOptions options, string name)
    {
        string directory = Directory.CreateDirectory(Path.Combine(options.Directory, name)).FullName;
        var cluster = new Cluster([
            .. Enumerable.Range(1, 3).Select(id => new ScaleNode(options, options.Program, directory, id, 3)),
        ]);
        Console.WriteLine(
            $"three processes, budget {options.BudgetMiB} MiB, ready after {cluster.Start().TotalMilliseconds:0} ms"
        );
        cluster.WaitUntilCaughtUp();
        return cluster;
    }

    private void Load(long jobs)
    {
        JsonElement load;
        using (new CheckpointWatch(_cluster))
            load = _bench.Load(Queue, jobs);
        Console.WriteLine(
            $"{jobs:N0} jobs of 100 bytes over 30 days: {load.GetProperty("seconds").GetDouble():0.0} s, "
                + $"{load.GetProperty("jobsPerSecond").GetDouble():N0}/s, {Bench.Latencies(load, "enqueue")}"
        );
        CheckJobCount("all jobs exist after the load", jobs);
        _measurements.Resident("loaded");
        _measurements.PrintStorage(jobs);
    }

    private void Churn(long jobs, long seconds)
    {
        long term = _measurements.Term();
        JsonElement steady;
        using (new CheckpointWatch(_cluster))
            steady = _bench.Reschedule(Queue, seconds, _options.Rate);
        Console.WriteLine(
            $"{jobs:N0} jobs, {_options.Rate:N0}/s leased and rescheduled for {seconds} s: "
                + $"{steady.GetProperty("jobsPerSecond").GetDouble():N0}/s, "
                + $"{Bench.Latencies(steady, "lease")}, {Bench.Latencies(steady, "reschedule")}"
        );
        JsonElement unthrottled = _bench.Reschedule(Queue, Math.Min(_options.Seconds, MaxRateSeconds), null);
        Console.WriteLine(
            $"{jobs:N0} jobs, at the maximum rate: {unthrottled.GetProperty("jobsPerSecond").GetDouble():N0}/s, "
                + $"{Bench.Latencies(unthrottled, "lease")}, {Bench.Latencies(unthrottled, "reschedule")}"
        );
        Console.WriteLine($"  elections meanwhile: {_measurements.Term() - term}");
        CheckJobCount("all jobs exist after the churn", jobs);
        _measurements.Resident("after the churn");
        _measurements.PrintStorage(jobs);
    }

    /// <summary>
    /// Sends more concurrent large requests than the nodes can hold. Some must wait or be rejected, and memory must stay bounded.
    /// </summary>
    private void LargeRequests()
    {
        JsonElement work = _bench.Large("large", SecondsOfLargeRequests);
        Console.WriteLine(
            $"48 connections with 3 MB per request: {work.GetProperty("jobs").GetInt64():N0} jobs enqueued, "
                + $"leased and acked, {work.GetProperty("rejected").GetInt64():N0} requests temporarily rejected"
        );
        _measurements.Resident("after large requests");
    }

    /// <summary>Lets many jobs (a million by default) become due in the same second while another client enqueues.</summary>
    private void DueTogether()
    {
        if (_options.SameSecond == 0)
            return;
        DateTimeOffset due = DateTimeOffset.UtcNow.AddSeconds(15 + (_options.SameSecond / 20_000));
        _bench.LoadDueAt("together", _options.SameSecond, due);
        _verdict.Check(
            "no job is due before its time",
            DateTimeOffset.UtcNow >= due || _measurements.Count("together", "ready") == 0
        );
        long term = _measurements.Term();
        TimeSpan wait = due - DateTimeOffset.UtcNow - TimeSpan.FromSeconds(2);
        if (wait > TimeSpan.Zero)
            Thread.Sleep(wait);
        using Process other = _bench.StartOtherWork(Math.Min(30, 2 * _options.Seconds));
        long begin = Stopwatch.GetTimestamp();
        while (_measurements.Count("together", "ready") < _options.SameSecond)
        {
            if (Stopwatch.GetElapsedTime(begin) > RepairTimeout)
                throw new IOException("The jobs with the same due time did not become ready.");
            Thread.Sleep(50);
        }

        double late = (DateTimeOffset.UtcNow - due).TotalSeconds;
        JsonElement work = _bench.Result(other);
        Console.WriteLine(
            $"{_options.SameSecond:N0} jobs due at the same time: all ready {late:0.0} s later, "
                + $"{_measurements.Term() - term} elections, other work meanwhile {Bench.Latencies(work, "enqueue")}"
        );
        _measurements.Resident("after the burst of due jobs");
    }

    /// <summary>
    /// Kills one node several times under a lease and reschedule load. Each time, it must replay the log since its last
    /// checkpoint.
    /// </summary>
    private void RestartUnderLoad()
    {
        ClusterNode follower = Follower();
        int kills = (int)Math.Clamp(_options.Seconds / SecondsBetweenKills, 1, MaxKills);
        int between = (int)Math.Min(SecondsBetweenKills, _options.Seconds);
        using Process load = _bench.StartRescheduling(Queue, kills * (between + SecondsForStart), _options.Rate);
        var starts = new List<RestartResult>();
        for (int i = 0; i < kills; i++)
        {
            Thread.Sleep(TimeSpan.FromSeconds(between));
            follower.Send(Signals.Kill);
            follower.WaitForExit();
            starts.Add(RestartResult.Measure([follower], () => Cluster.Start(follower)));
            Console.WriteLine($"  restart {i + 1} under load: {starts[i]}");
        }

        JsonElement work = _bench.Result(load);
        Console.WriteLine(
            $"one node after kill -9 during {_options.Rate:N0}/s, worst of {kills}: {starts.MaxBy(start => start.Elapsed)}, "
                + $"meanwhile {Bench.Latencies(work, "lease")}, {Bench.Latencies(work, "reschedule")}"
        );
    }

    private void Restart()
    {
        ClusterNode follower = Follower();
        foreach ((string how, int signal) in new[] { ("SIGTERM", Signals.Terminate), ("kill -9", Signals.Kill) })
        {
            follower.Send(signal);
            follower.WaitForExit();
            Console.WriteLine($"one node after {how}: start to ready {Cluster.Start(follower).TotalSeconds:0.00} s");
            _cluster.WaitUntilCaughtUp();
        }

        CheckJobCount("all jobs exist after the restarts", _options.Jobs);
        _measurements.Resident("after the restarts");
    }

    /// <summary>
    /// Replaces a follower by restarting it with an empty data directory, and measures how long it takes to catch up.
    /// </summary>
    private void Replace()
    {
        ClusterNode lost = Follower();
        ClusterNode leader = _cluster.WaitUntilCaughtUp(RepairTimeout); // killing a follower does not change the leader
        lost.Send(Signals.Kill);
        lost.WaitForExit();
        Directory.Delete(lost.DataDirectory, recursive: true);
        // Run a background load against the leader, which must remain fully available while the lost node is replaced.
        using Process other = _bench.StartOtherWork(Math.Min(MaxOtherSeconds, 2 * _options.Seconds), leader);
        long begin = Stopwatch.GetTimestamp();
        Cluster.Start(lost, RepairTimeout);
        _cluster.WaitUntilCaughtUp(RepairTimeout);
        double seconds = Stopwatch.GetElapsedTime(begin).TotalSeconds;
        JsonElement work = _bench.Result(other);
        double fetched = (ShardNumbers.Of(lost)?.FetchedBytes ?? 0) / 1048576.0;
        Console.WriteLine(
            $"replacing a lost node with an empty one: a caught-up voter after {seconds:0.0} s, "
                + $"{fetched:0} MiB of pages and page table fetched "
                + $"({fetched / seconds:0} MiB/s), other work at the leader meanwhile {Bench.Latencies(work, "enqueue")}"
        );
        _measurements.Resident("after the replacement");
    }

    private void CheckDataDirectory()
    {
        ClusterNode follower = Follower();
        CheckJobCount("all jobs exist at the end", _options.Jobs);
        foreach (ClusterNode node in _cluster.All)
            node.Send(Signals.Terminate);
        foreach (ClusterNode node in _cluster.All)
            _verdict.Check($"node {node.Id} exits with code 0", node.WaitForExit() == 0);
        _verdict.Check(
            $"the data directory of node {follower.Id} is intact",
            _measurements.Check(follower, _options.Jobs + _options.SameSecond)
        );
    }

    /// <summary>
    /// Restarts all nodes and purges the large queue while another client enqueues. The queue's pages must be free afterwards.
    /// </summary>
    private void Purge()
    {
        Console.WriteLine($"all nodes restarted: the last one ready after {_cluster.Start().TotalSeconds:0.0} s");
        ClusterNode leader = _cluster.WaitUntilCaughtUp(RepairTimeout);
        long before = ShardNumbers.Of(leader)?.Allocated ?? 0;
        using Process other = _bench.StartOtherWork(Math.Min(MaxOtherSeconds, 2 * _options.Seconds));
        long begin = Stopwatch.GetTimestamp();
        _verdict.Check("a purge exits with code 0", _bench.Purge(Queue) == 0);
        double seconds = Stopwatch.GetElapsedTime(begin).TotalSeconds;
        JsonElement work = _bench.Result(other);
        long after = ShardNumbers.Of(leader)?.Allocated ?? long.MaxValue;
        Console.WriteLine(
            $"all {_options.Jobs:N0} jobs of the queue purged: {seconds:0.0} s, "
                + $"other work meanwhile {Bench.Latencies(work, "enqueue")}; {before:N0} pages before it, {after:N0} after it"
        );
        bool isListed =
            !_cluster.Running[0].TryGet("/v1/queues", out byte[] queues)
            || Encoding.UTF8.GetString(queues).Contains($"\"name\":\"{Queue}\"", StringComparison.Ordinal);
        _verdict.Check("the queue is removed with its last job", !isListed);
        _verdict.Check($"a purge frees pages: {after:N0} of {before:N0} are left", after < before);
        _measurements.Resident("after the purge");
        _cluster.KillAll();
    }

    private ClusterNode Follower()
    {
        ClusterNode leader = _cluster.WaitUntilCaughtUp(RepairTimeout);
        return _cluster.All.First(node => node != leader);
    }

    private void CheckJobCount(string description, long jobs)
    {
        // Some of the random delays have elapsed by now, so count ready jobs too.
        long found = _measurements.Count(Queue, "scheduled", "ready");
        _verdict.Check($"{description}: expected {jobs:N0}, found {found:N0}", found == jobs);
    }
}
