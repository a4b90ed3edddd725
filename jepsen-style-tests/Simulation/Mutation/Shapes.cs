using RaftQueue.Primitives;

namespace RaftQueue.Simulation;

/// <summary>Builds runs that quickly expose particular kinds of mutants.</summary>
internal static class Shapes
{
    /// <summary>Returns the run that the seed normally generates, with no bias towards particular faults.</summary>
    public static RunCase Any(ulong seed) => RunCase.Draw(seed);

    /// <summary>Builds a short run with three nodes and one shard, in which only the given faults occur, frequently.</summary>
    public static Func<ulong, RunCase> Often(params FaultPattern[] patterns) => Often(3, 400, patterns);

    public static Func<ulong, RunCase> Often(int nodes, long gapMs, params FaultPattern[] patterns) =>
        seed =>
        {
            var streams = new RandomStreams(seed);
            SeedPlan plan = SeedPlan.Draw(streams) with
            {
                Nodes = nodes,
                Shards = 1,
                DurationMs = 12_000,
                FaultGapMs = gapMs,
                Weights = [.. patterns.GroupBy(pattern => pattern).Select(group => (group.Key, group.Count()))],
                SkewedClocks = [1],
                SlowNodes = [],
                MixesReleases = false,
                NetworkConditions =
                    seed % 2 == 0
                        ? new NetworkConditions()
                        : new NetworkConditions
                        {
                            LossPercent = 3,
                            LatePerMille = 10,
                            LateMs = 300,
                        },
            };
            return RunCase.Draw(seed, plan) with { Workload = new Workload(1, 4, 2, 20, 0) };
        };

    /// <summary>
    /// Builds a run that repeats a scripted fault sequence every <c>roundMs</c>. Each round has its own random timing, and each
    /// fault without an explicit random seed (<c>FaultEvent.Salt</c>) gets a new one.
    /// </summary>
    public static Func<ulong, RunCase> Rounds(int nodes, int rounds, long roundMs, Func<SplitMix64, FaultEvent[]> draw) =>
        seed =>
        {
            RunCase run = Often(nodes, 1_000)(seed);
            SplitMix64 random = new RandomStreams(seed).Open("rounds");
            var events = new List<FaultEvent>();
            for (int i = 0; i < rounds; i++)
            {
                long startMs = 1_500 + (i * roundMs);
                events.AddRange(
                    draw(random)
                        .Select(fault =>
                            fault with
                            {
                                AtMs = startMs + fault.AtMs,
                                Salt = fault.Salt == 0 ? random.NextUInt64() : fault.Salt,
                            }
                        )
                );
            }

            return run with
            {
                Plan = run.Plan with
                {
                    DurationMs = 1_500 + (rounds * roundMs),
                    NetworkConditions = new NetworkConditions(),
                    HealsMajorityFirst = false,
                },
                Schedule = new FaultSchedule([.. events.OrderBy(fault => fault.AtMs)]),
            };
        };

    /// <summary>Returns one round's fault: the current leader dies or is isolated, and returns within a second.</summary>
    public static FaultEvent[] LeadersFail(SplitMix64 random) =>
        [
            new FaultEvent(
                random.NextBelow(120),
                random.NextBelow(2) == 0 ? FaultKind.Die : FaultKind.Isolate,
                Leader,
                DurationMs: 150 + random.NextBelow(700),
                Amount: 1
            ),
        ];

    /// <summary>Isolates a random node for so long that the leader discards the log entries that it needs.</summary>
    public static FaultEvent[] FollowerIsAwayForLong(SplitMix64 random) =>
        [new FaultEvent(0, FaultKind.Isolate, FaultTarget.Node(1 + (int)random.NextBelow(3)), DurationMs: 5_000)];

    /// <summary>Adds backups, more queues, and latency that keeps messages between shards in flight for longer.</summary>
    public static Func<ulong, RunCase> BackingUp(Func<ulong, RunCase> shape) =>
        seed =>
        {
            RunCase run = shape(seed);
            return run with
            {
                Plan = run.Plan with
                {
                    NetworkConditions = new NetworkConditions { LatePerMille = 300, LateMs = 20 },
                    CorruptsState = false,
                },
                Workload = run.Workload with { TakesBackups = true, Queues = 5 },
            };
        };

    private static FaultTarget Leader => FaultTarget.LeaderOf(0);

    /// <summary>Adds large payloads to the generated runs, so that the log grows enough to trigger checkpoints.</summary>
    public static Func<ulong, RunCase> Big(Func<ulong, RunCase> shape) =>
        seed =>
        {
            RunCase run = shape(seed);
            return run with { Workload = run.Workload with { BigPercent = 25 } };
        };

    /// <summary>
    /// Changes a run generator so that its workload has many large payloads, which makes checkpoints follow each other closely.
    /// </summary>
    public static Func<ulong, RunCase> VeryBig(Func<ulong, RunCase> shape) =>
        seed =>
        {
            RunCase run = shape(seed);
            return run with { Workload = run.Workload with { BigPercent = 70 } };
        };

    /// <summary>Adds a final phase in which a bare majority must make progress while the other nodes stay broken.</summary>
    public static Func<ulong, RunCase> MajorityFirst(Func<ulong, RunCase> shape) =>
        seed =>
        {
            RunCase run = shape(seed);
            return run with { Plan = run.Plan with { HealsMajorityFirst = true } };
        };

    /// <summary>
    /// Adds a final phase in which a bare majority must make progress while the other nodes can send messages but never receive
    /// any.
    /// </summary>
    public static Func<ulong, RunCase> MinorityStaysDeaf(Func<ulong, RunCase> shape) =>
        seed =>
        {
            RunCase run = MajorityFirst(shape)(seed);
            return run with { Plan = run.Plan with { Affliction = FaultKind.Deafen } };
        };

    /// <summary>Uses three shards, whose leaders are balanced across the nodes by leadership transfers.</summary>
    public static Func<ulong, RunCase> Shards(Func<ulong, RunCase> shape) =>
        seed =>
        {
            RunCase run = shape(seed);
            return run with { Plan = run.Plan with { Shards = 3 }, Workload = run.Workload with { Shards = 3 } };
        };

    /// <summary>Adds access tokens, and so many queues that some lease requests find no job.</summary>
    public static Func<ulong, RunCase> WithTokens(Func<ulong, RunCase> shape) =>
        seed =>
        {
            RunCase run = shape(seed);
            return run with
            {
                Plan = run.Plan with { CorruptsState = false },
                Workload = run.Workload with { UsesTokens = true, Queues = 5 },
            };
        };

    /// <summary>Adds quotas, and so many queues that every shard has one.</summary>
    public static Func<ulong, RunCase> WithQuotas(Func<ulong, RunCase> shape) =>
        seed =>
        {
            RunCase run = shape(seed);
            return run with
            {
                Plan = run.Plan with { CorruptsState = false },
                Workload = run.Workload with { UsesQuotas = true, Queues = 5 },
            };
        };

    /// <summary>Adds resume states, external jobs, fan-out and waits.</summary>
    public static Func<ulong, RunCase> WithLongJobs(Func<ulong, RunCase> shape) =>
        seed =>
        {
            RunCase run = shape(seed);
            return run with { Workload = run.Workload with { HasLongJobs = true } };
        };

    /// <summary>Starts every node on the previous release.</summary>
    public static Func<ulong, RunCase> OnPreviousRelease(Func<ulong, RunCase> shape) =>
        seed =>
        {
            RunCase run = shape(seed);
            return run with { Plan = run.Plan with { MixesReleases = true, PreviousRelease = Releases.Previous } };
        };

    /// <summary>Uses clients that barely pause between calls.</summary>
    public static Func<ulong, RunCase> Busy(Func<ulong, RunCase> shape) =>
        seed =>
        {
            RunCase run = shape(seed);
            return run with { Workload = run.Workload with { Clients = 6, ThinkMs = 4 } };
        };

    /// <summary>
    /// Adds purges, redrives of dead jobs, manual retries and bulk changes to the workload. Bulk operations process only one job
    /// per tick, so that they span many entries.
    /// </summary>
    public static Func<ulong, RunCase> Operating(Func<ulong, RunCase> shape) =>
        seed =>
        {
            RunCase run = shape(seed);
            return run with
            {
                Workload = run.Workload with
                {
                    Operates = true,
                    Settings = run.Workload.Settings with { OperationJobsPerEntry = 1 },
                },
            };
        };

    /// <summary>Makes the generated runs also pause queues and set limits on them.</summary>
    public static Func<ulong, RunCase> Limiting(Func<ulong, RunCase> shape) =>
        seed =>
        {
            RunCase run = shape(seed);
            return run with { Workload = run.Workload with { Limits = true } };
        };

    /// <summary>Adds replacements of running jobs, and groups whose jobs die.</summary>
    public static Func<ulong, RunCase> WithOrderedWork(Func<ulong, RunCase> shape) =>
        seed =>
        {
            RunCase run = shape(seed);
            return run with { Workload = run.Workload with { HasOrderedWork = true } };
        };

    /// <summary>Adds recurring schedules.</summary>
    public static Func<ulong, RunCase> Scheduling(Func<ulong, RunCase> shape) =>
        seed =>
        {
            RunCase run = shape(seed);
            return run with { Workload = run.Workload with { HasSchedules = true } };
        };

    /// <summary>Uses a network that often duplicates or reorders messages.</summary>
    public static Func<ulong, RunCase> Replayed(Func<ulong, RunCase> shape) =>
        seed =>
        {
            RunCase run = shape(seed);
            return run with
            {
                Plan = run.Plan with
                {
                    NetworkConditions = new NetworkConditions { ReplayPercent = 50, OvertakenPercent = 30 },
                },
            };
        };

    /// <summary>Sets the number of clients and their pause between calls.</summary>
    public static Func<ulong, RunCase> Clients(int clients, long thinkMs, Func<ulong, RunCase> shape) =>
        seed =>
        {
            RunCase run = shape(seed);
            return run with { Workload = run.Workload with { Clients = clients, ThinkMs = thinkMs } };
        };

    /// <summary>Limits a node's in-flight requests so much that many are rejected.</summary>
    public static Func<ulong, RunCase> Rejecting(int maxPendingRequests, Func<ulong, RunCase> shape) =>
        seed =>
        {
            RunCase run = shape(seed);
            return run with { Plan = run.Plan with { MaxPendingRequests = maxPendingRequests } };
        };

    /// <summary>Uses a network that delays many messages.</summary>
    public static Func<ulong, RunCase> Late(Func<ulong, RunCase> shape) =>
        seed =>
        {
            RunCase run = shape(seed);
            return run with
            {
                Plan = run.Plan with
                {
                    NetworkConditions = new NetworkConditions { LatePerMille = 60, LateMs = 900 },
                },
            };
        };
}
