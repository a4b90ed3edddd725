using FsCheck;
using FsCheck.Fluent;
using RaftQueue.Jobs;

namespace RaftQueue.Simulation;

/// <summary>
/// FsCheck generators for whole runs. The cluster shape, network conditions, limits, workload and faults are generated as
/// separate values, without using a seed's random streams. A larger size produces more faults.
/// </summary>
internal static class RunGenerator
{
    private const int MiB = 1024 * 1024;

    public static Gen<RunCase> Runs() =>
        from seed in Gen.Choose(1, int.MaxValue)
        from shape in Shapes()
        from network in Networks()
        from plan in WithLimits(shape with { NetworkConditions = network })
        from load in Workloads(plan)
        from faults in FaultGenerator.Schedules(plan)
        select new RunCase((ulong)seed, plan, load, faults);

    /// <summary>Adds a rolling upgrade to some runs. Its steps depend on each other, so they come from the run's seed.</summary>
    public static RunCase WithReleases(RunCase run)
    {
        var streams = new RandomStreams(run.Seed);
        SeedPlan plan = run.Plan with
        {
            MixesReleases = Releases.AreMixedIn(streams),
            PreviousRelease = Releases.PreviousIn(streams),
        };
        return run with { Plan = plan, Schedule = new UpgradeFaultGenerator(plan, streams).AddTo(run.Schedule) };
    }

    private static Gen<SeedPlan> Shapes() =>
        from nodes in Gen.Elements(3, 3, 5)
        from shards in Gen.Elements(1, 1, 3)
        from durationMs in Gen.Choose(15_000, 50_000)
        from pages in Gen.Elements(4_000, 200, 24, 24)
        from majorityFirst in Gen.Elements(true, true, false)
        from skewedClocks in SkewedClocks(nodes)
        from fromMemory in Gen.Frequency((11, Gen.Constant(false)), (1, Gen.Constant(true)))
        select new SeedPlan
        {
            RepliesFromMemory = fromMemory,
            Nodes = nodes,
            Shards = shards,
            DurationMs = durationMs,
            NetworkConditions = new NetworkConditions(),
            FaultGapMs = durationMs,
            Weights = [], // no fault pattern weights are needed, because FsCheck generates each fault itself
            ResidentPages = pages,
            HealsMajorityFirst = majorityFirst,
            SkewedClocks = skewedClocks,
        };

    /// <summary>
    /// Picks the nodes whose wall clocks may be wrong. They must be a minority, because cluster time follows the median clock.
    /// </summary>
    private static Gen<int[]> SkewedClocks(int nodes) =>
        from order in Gen.Shuffle(Enumerable.Range(1, nodes))
        from count in Gen.Choose(1, (nodes - 1) / 2)
        select order.Take(count).ToArray();

    private static Gen<NetworkConditions> Networks() =>
        from loss in Percent(30)
        from replay in Percent(50)
        from overtaken in Percent(50)
        from late in SometimesUpTo(30)
        from lateMs in Gen.Choose(20, 600)
        from split in SometimesUpTo(30)
        from speed in SometimesUpTo(200_000)
        from transfers in Gen.Frequency((3, Gen.Constant(0)), (1, Gen.Choose(300, 3_300)))
        select new NetworkConditions
        {
            LossPercent = loss,
            ReplayPercent = replay,
            OvertakenPercent = overtaken,
            LatePerMille = late,
            LateMs = lateMs,
            SplitPercent = split,
            BytesPerMs = speed == 0 ? 0 : 2_000 + speed,
            TransferBytesPerMs = transfers,
        };

    private static Gen<SeedPlan> WithLimits(SeedPlan plan) =>
        from requests in Limit(2, 8, plan.MaxPendingRequests)
        from bytes in Limit(2_000, 500_000, (int)plan.MaxPendingBytes)
        from waiters in Limit(1, 3, plan.MaxLeaseWaiters)
        from reads in Limit(1, 2, plan.MaxOpenReads)
        // The send queue must have space for the largest append message: 1 MiB plus one more entry.
        from queued in Limit(5 * MiB / 2, 10 * MiB, (int)plan.MaxQueuedBytes)
        select plan with
        {
            MaxPendingRequests = requests,
            MaxPendingBytes = bytes,
            MaxLeaseWaiters = waiters,
            MaxOpenReads = reads,
            MaxQueuedBytes = queued,
        };

    private static Gen<Workload> Workloads(SeedPlan plan) =>
        from clients in Gen.Choose(1, 7)
        from queues in Gen.Choose(1, 5)
        from thinkMs in Gen.Frequency((1, Gen.Choose(5, 65)), (3, Gen.Choose(100, 500)))
        from big in SometimesUpTo(12)
        from settings in Gen.OneOf(Gen.Constant(new ReplicatedSettings()), Settings())
        from burst in Burst.HasCapacity(settings) ? Bursts(plan.DurationMs) : Gen.Constant<Burst?>(null)
        from operates in Gen.Elements(true, false, false)
        from limits in Gen.Elements(true, false, false)
        from schedules in Gen.Elements(true, false, false)
        from longJobs in Gen.Elements(true, false)
        from jobsPerEntry in Gen.Elements(1, 3, settings.OperationJobsPerEntry)
        select new Workload(plan.Shards, clients, queues, thinkMs, big)
        {
            Settings = settings with { OperationJobsPerEntry = jobsPerEntry },
            Burst = burst,
            Operates = operates,
            Limits = limits,
            HasLongJobs = longJobs,
            HasOrderedWork = thinkMs % 3 == 0,
            TakesBackups = Workload.CanBackUp(plan.Shards, settings) && thinkMs % 2 == 0,
            HasSchedules = schedules && settings.MaxQueues == new ReplicatedSettings().MaxQueues,
        };

    /// <summary>
    /// Generates a burst (large batches of jobs that become due and expire together) in one of six cases, and otherwise null. The
    /// burst is timed so that all its effects occur while faults are active.
    /// </summary>
    private static Gen<Burst?> Bursts(long durationMs) =>
        Gen.Frequency(
            (5, Gen.Constant<Burst?>(null)),
            (
                1,
                from atMs in Gen.Choose(1_000, (int)durationMs - 5_000)
                from jobs in Gen.Choose(400, 1_900)
                from dueMs in Gen.Choose(500, 1_600)
                from lifeMs in Gen.Choose(300, 1_300)
                from keepMs in Gen.Choose(200, 1_200)
                select (Burst?)new Burst(atMs, jobs, dueMs, lifeMs, keepMs)
            )
        );

    private static Gen<ReplicatedSettings> Settings()
    {
        var usual = new ReplicatedSettings();
        return from keys in Limit(2, 42, usual.MaxIdempotencyKeys)
            from queues in Limit(1, 4, usual.MaxQueues)
            from pages in Limit(30, 330, 0)
            from kept in Limit(5, 105, usual.DefaultKeepFinished)
            // If the state has a size limit, finished jobs must expire soon, or a shard that reached the limit would keep
            // rejecting jobs.
            from keepMs in pages > 0
                ? Gen.Choose(2_000, 22_000).Select(ms => (long)ms)
                : Limit(2_000, 22_000, usual.DefaultKeepMs)
            from windowMs in Limit(5_000, 25_000, usual.IdempotencyWindowMs)
            from leaseMs in Gen.Choose(500, 5_500)
            from attempts in Gen.Choose(1, 25)
            from horizonMs in Gen.OneOf(Gen.Constant(usual.HorizonMs), Gen.Choose(3_000, 40_000).Select(ms => (long)ms))
            from pagesPerDistrict in Gen.Elements(usual.PagesPerDistrict, 1, 4)
            from largePages in Gen.Elements(usual.LargeStatePages, 0, 40)
            select usual with
            {
                HorizonMs = horizonMs,
                PagesPerDistrict = pagesPerDistrict,
                LargeStatePages = largePages,
                MaxIdempotencyKeys = keys,
                MaxQueues = queues,
                StateHighWaterPages = pages,
                DefaultKeepFinished = kept,
                DefaultKeepMs = keepMs,
                IdempotencyWindowMs = windowMs,
                DefaultLeaseMs = leaseMs,
                DefaultMaxAttempts = attempts,
            };
    }

    private static Gen<int> SometimesUpTo(int max) => Gen.Frequency((1, Gen.Constant(0)), (1, Gen.Choose(1, max)));

    private static Gen<int> Percent(int max) =>
        Gen.Frequency((4, Gen.Constant(0)), (3, Gen.Choose(1, 10)), (1, Gen.Choose(1, max)));

    /// <summary>
    /// Generates a value for a limit: the default in five runs of six, and otherwise a low value from the given range.
    /// </summary>
    private static Gen<int> Limit(int min, int max, int usual) =>
        Gen.Frequency((5, Gen.Constant(usual)), (1, Gen.Choose(min, max)));

    private static Gen<long> Limit(int min, int max, long usual) =>
        Gen.Frequency((2, Gen.Constant(usual)), (1, Gen.Choose(min, max).Select(value => (long)value)));
}
