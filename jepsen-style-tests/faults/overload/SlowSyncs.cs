using RaftQueue.Harness;

namespace RaftQueue.Overload;

/// <summary>Slows the disks for some seconds, under a light load of patient callers. That is no overload.</summary>
internal static class SlowSyncs
{
    private const double Cores = 0.15;

    public static void Run(Trial trial)
    {
        ThrottledNode[] all = trial.Nodes;
        trial.SetCores(Cores);
        Offer(trial, perSecond: 60, bytes: 4_000, (all, 400, 3), (all, 900, 3), (all, 600, 3), (all, 750, 3));
        Offer(trial, perSecond: 15, bytes: 16_000, (all, 900, 3), (all[1..], 900, 3));
        Offer(trial, perSecond: 60, bytes: 4_000, (all, 1_000, 10));
        trial.Report.Check("no node logs an overload", !trial.HasLoggedOverload);
    }

    private static void Offer(
        Trial trial,
        int perSecond,
        int bytes,
        params (ThrottledNode[] Nodes, int SyncMs, int Seconds)[] faults
    )
    {
        using var callers = new RawCallers(trial, Workload.LargeJobs(bytes));
        using (new OpenLoop(perSecond, number => callers.TrySendAsync(number, timeoutSeconds: 30)))
        {
            foreach ((ThrottledNode[] nodes, int syncMs, int seconds) in faults)
            {
                Clock.Sleep(2);
                Array.ForEach(nodes, node => node.DelaySyncs(syncMs));
                Clock.Sleep(seconds);
                Array.ForEach(nodes, node => node.DelaySyncs(0));
            }

            Clock.Sleep(2);
        }

        string situation = $"{perSecond} jobs of {bytes / 1000} KB per second, with slow syncs for {faults[0].Seconds} s";
        HealthyCluster.CheckAllConfirmed(trial, situation, callers.Attempts);
    }
}
