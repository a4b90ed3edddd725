namespace RaftQueue.Overload;

/// <summary>A scenario, the requests that make up its load, and the settings of its cluster.</summary>
internal sealed record Row(string Name, Workload Workload, Action<Trial> Run, bool UsesTls = false, bool UsesTokens = false)
{
    public bool HasSlowDisks { get; private init; }

    public bool HidesSchedstat { get; private init; }

    /// <summary>A container without a CPU limit sees all cores of its machine, however few it receives.</summary>
    public int VisibleCores { get; init; } = 2;

    /// <summary>Whether the leader is paused during the flood, which leaves the other nodes with spare CPU time.</summary>
    public bool PausesLeader { get; private init; }

    /// <summary>The quota of each node during the stall or the flood.</summary>
    public double Cores { get; private init; } = Trial.SmallQuotaCores;

    public static Row[] All(bool isCurve)
    {
        // With the usual quota, these floods need about 9,000 calls per second, which callers on two cores cannot start.
        const double Fewer = 0.05;
        return
        [
            new("calm-single", Workload.Jobs(1), trial => Flood.Run(trial, [])),
            new("calm-batches", Workload.Jobs(200), trial => Flood.Run(trial, [])),
            new("stall", Workload.Jobs(1), trial => Stall.Run(trial, rawLoad: 0.6)),
            new("stall-https", Workload.Jobs(1), trial => Stall.Run(trial, rawLoad: 0.2), UsesTls: true),
            new("single", Workload.Jobs(1), Floods((2, 25))),
            new("single-https", Workload.Jobs(1), Floods((2, 25)), UsesTls: true),
            new("batches", Workload.Jobs(200), Floods((2, 45), (5, 40))),
            new("batches-https", Workload.Jobs(200), Floods((2, 45)), UsesTls: true),
            new("teams", Workload.Jobs(200), Floods((5, 40)), UsesTokens: true),
            new("status", Workload.Reads("/v1/cluster"), Floods((2, 25))),
            new("reads", Workload.Reads("/v1/queues/work"), Floods((2, 25))) { Cores = Fewer },
            new("sqs", Workload.SqsMessages, Floods((2, 25))),
            new("large", Workload.LargeJobs(250_000), FloodAboveHalf(minPercent: 40)),
            new("large-failover", Workload.LargeJobs(250_000), FloodAboveHalf(minPercent: 40)) { PausesLeader = true },
            new("many-cores", Workload.Jobs(1), FloodAboveHalf(minPercent: 30)) { VisibleCores = 64 },
            new("many-cores-large", Workload.LargeJobs(250_000), FloodAboveHalf(minPercent: 30)) { VisibleCores = 64 },
            new("no-schedstat", Workload.Jobs(1), FloodAboveHalf(minPercent: 30)) { HidesSchedstat = true },
            new("no-schedstat-large", Workload.LargeJobs(250_000), FloodAboveHalf(minPercent: 30)) { HidesSchedstat = true },
            new("messages", Workload.Messages, FloodAboveHalf(minPercent: 25)) { Cores = Fewer },
            new("completions", Workload.Completions, FloodAboveHalf(minPercent: 25)) { Cores = Fewer },
            new("empty-leases", Workload.EmptyLeases, FloodAboveHalf(minPercent: 25)) { Cores = Fewer },
            new("slow-syncs", Workload.Jobs(2), SlowSyncs.Run) { HasSlowDisks = true },
            new("slow-syncs-https", Workload.Jobs(2), SlowSyncs.Run, UsesTls: true) { HasSlowDisks = true, VisibleCores = 64 },
            new("healthy", Workload.Jobs(1), HealthyCluster.RunBursts),
            new("healthy-https", Workload.Jobs(1), HealthyCluster.RunBursts, UsesTls: true),
            new("idle-workers", Workload.Jobs(1), HealthyCluster.RunIdleWorkers),
        ];

        static Action<Trial> FloodAboveHalf(int minPercent) => trial => Flood.Run(trial, [(3, minPercent)], steadyLoad: 0.5);

        Action<Trial> Floods(params (double Load, int? MinPercent)[] targets)
        {
            (double, int?)[] others = isCurve ? [(0.5, null), (1, null), (2, null)] : [];
            return trial => Flood.Run(trial, [.. targets.UnionBy(others, phase => phase.Item1).Order()]);
        }
    }
}
