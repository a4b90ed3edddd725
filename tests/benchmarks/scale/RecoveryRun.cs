using System.Diagnostics;
using RaftQueue.Harness;

namespace RaftQueue.Scale;

/// <summary>Restarts and then replaces a follower while the other two nodes reschedule jobs and take enqueues.</summary>
internal static class RecoveryRun
{
    private const string Queue = "scheduled";
    private const int SecondsPerLoad = 10;
    private static readonly TimeSpan RepairTimeout = TimeSpan.FromMinutes(20);

    public static void Run(ScaleOptions options, Verdict verdict)
    {
        using Cluster cluster = ScaleRun.Start(options, "recovery");
        var measurements = new Measurements(cluster, verdict, options);
        long term = measurements.Term();
        double loadSeconds = new Bench(options.Program, cluster).Load(Queue, options.Jobs).GetProperty("seconds").GetDouble();
        Console.WriteLine($"{options.Jobs:N0} jobs loaded in {loadSeconds:0} s");
        var leader = (ScaleNode)cluster.WaitUntilCaughtUp(RepairTimeout);
        ClusterNode follower = cluster.All.Last(node => node != leader);
        var others = new Cluster([.. cluster.All.Where(node => node != follower)]);
        foreach (ClusterNode node in cluster.All) // Followers lag behind a load at the maximum rate.
            WaitUntilApplied(leader, node);

        Measure("calm", () => Thread.Sleep(TimeSpan.FromSeconds(options.Seconds)));
        Measure("a restart after kill -9", () => Restart(isWiped: false));
        Measure("a replacement", () => Restart(isWiped: true));
        Console.WriteLine($"  {ShardNumbers.Of(follower)?.FetchedBytes >> 20:N0} MiB were fetched");

        long elections = measurements.Term() - term;
        verdict.Check($"no election occurs: there were {elections}", elections == 0);
        verdict.Check("all nodes are running", cluster.Running.Count == cluster.All.Count);
        long found = measurements.Count(Queue, "scheduled", "ready", "leased");
        verdict.Check($"all jobs exist: expected {options.Jobs:N0}, found {found:N0}", found == options.Jobs);
        measurements.Resident("at the end");
        cluster.KillAll();

        void Restart(bool isWiped)
        {
            follower.Send(Signals.Kill);
            follower.WaitForExit();
            if (isWiped)
                Directory.Delete(follower.DataDirectory, recursive: true);
            Console.WriteLine($"  ready after {Cluster.Start(follower, RepairTimeout).TotalSeconds:0.0} s");
            WaitUntilApplied(leader, follower);
            cluster.WaitUntilCaughtUp(RepairTimeout);
        }

        void Measure(string phase, Action action)
        {
            var enqueues = new SteadyEnqueues(others, "other");
            (long start, long requests) = (Stopwatch.GetTimestamp(), leader.DiskRequests.All);
            Task<long> ended = Task.Run(() =>
            {
                action();
                return Stopwatch.GetTimestamp();
            });
            List<double> rates = [];
            using (enqueues)
            {
                var bench = new Bench(options.Program, others);
                while (!ended.IsCompleted)
                    rates.Add(bench.Reschedule(Queue, SecondsPerLoad, options.Rate).GetProperty("jobsPerSecond").GetDouble());
            }

            long end = ended.GetAwaiter().GetResult();
            double iops = (leader.DiskRequests.All - requests) / Stopwatch.GetElapsedTime(start).TotalSeconds;
            Console.WriteLine(
                $"{phase}: {Stopwatch.GetElapsedTime(start, end).TotalSeconds:0.0} s, {rates.Average():N0} reschedules/s"
                    + (leader.Iops is null ? "" : $", {iops:N0} reads/s on the leader")
            );
            PurgeRun.Report(phase, enqueues.LatenciesMs(start, end));
            verdict.Check($"{phase}: all enqueues succeed: {enqueues.Failures} failed", enqueues.Failures == 0);
        }
    }

    /// <summary>Waits until the follower's state is less than half a second behind the leader's log.</summary>
    private static void WaitUntilApplied(ClusterNode leader, ClusterNode follower)
    {
        for (long start = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(start) < RepairTimeout; )
        {
            long? last = leader.State()?.Last;
            Thread.Sleep(500);
            if (follower.State()?.Applied >= last)
                return;
        }

        throw new IOException($"Node {follower.Id} did not catch up.");
    }
}
