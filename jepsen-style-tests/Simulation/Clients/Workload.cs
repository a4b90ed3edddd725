using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Simulation;

/// <summary>
/// Describes what the clients of a run do. The steps are generated from this value and the run's seed, using separate random
/// streams.
/// </summary>
/// <param name="Shards">The number of shards in the cluster.</param>
/// <param name="Clients">The number of concurrent clients.</param>
/// <param name="Queues">The number of queues, named q0, q1 and so on.</param>
/// <param name="ThinkMs">The average pause between a client's calls.</param>
/// <param name="BigPercent">
/// The percentage of enqueues with payloads of up to 200 KB, which trigger checkpoints and their transfer to other nodes.
/// </param>
internal sealed record Workload(int Shards, int Clients, int Queues, long ThinkMs, int BigPercent)
{
    public const int MaxClients = 1_000;

    /// <summary>One run in this many has a <c>Burst</c> of jobs that all become due at the same time.</summary>
    private const long BurstOneIn = 12;

    /// <summary>
    /// One simulation run in this many includes purges, redrives, manual retries and bulk changes. The other runs omit these
    /// operations, because they remove jobs that the other calls need.
    /// </summary>
    private const long OperationsOneIn = 3;

    /// <summary>On average, one simulated run in this many applies limits to its queues.</summary>
    private const long LimitsOneIn = 3;

    /// <summary>One run in this many has recurring schedules.</summary>
    private const long SchedulesOneIn = 3;

    /// <summary>One run in this many has quotas.</summary>
    private const long QuotasOneIn = 4;

    /// <summary>One run in this many has access tokens.</summary>
    private const long TokensOneIn = 3;

    /// <summary>One run in this many has long jobs.</summary>
    private const long LongJobsOneIn = 2;

    /// <summary>One run in this many has work whose order matters.</summary>
    private const long OrderedWorkOneIn = 3;

    /// <summary>The average interval between a client's schedule changes, long enough for schedules to fire in between.</summary>
    private const long SchedulingMs = 3_000;

    /// <summary>
    /// After starting a purge, redrive or bulk change, a client takes this many steps quickly so that they interleave with the
    /// operation.
    /// </summary>
    private const int HurriedSteps = 8;
    private const long HurriedThinkMs = 3;

    /// <summary>The relative frequency of each kind of step.</summary>
    private static readonly (StepKind Kind, int Weight)[] Weights =
    [
        (StepKind.Enqueue, 26),
        (StepKind.EnqueueBatch, 6),
        (StepKind.Repeat, 7),
        (StepKind.Lease, 24),
        (StepKind.Ack, 12),
        (StepKind.Nack, 4),
        (StepKind.Extend, 4),
        (StepKind.Release, 3),
        (StepKind.Reschedule, 3),
        (StepKind.Cancel, 3),
        (StepKind.Read, 8),
        (StepKind.ReadQueue, 2),
        (StepKind.ListQueues, 2),
        (StepKind.PutQueue, 1),
    ];

    /// <summary>The cluster-wide limits and job defaults with which the run's nodes are configured.</summary>
    public ReplicatedSettings Settings { get; init; } = new();

    /// <summary>
    /// The numbers of the client steps that were removed while shrinking a failing run to a minimal one. Skipping them does not
    /// change the other steps.
    /// </summary>
    public IReadOnlyList<int> LeftOut { get; init; } = [];

    /// <summary>The large set of jobs that all become due at the same time in this run, or null if the run has none.</summary>
    public Burst? Burst { get; init; }

    /// <summary>Whether clients occasionally purge or redrive a queue, retry or change a job, or change jobs in bulk.</summary>
    public bool Operates { get; init; }

    /// <summary>
    /// Whether clients also use the queues that may be paused or limited (<see cref="Limited"/>), and set limits on them.
    /// </summary>
    public bool Limits { get; init; }

    /// <summary>Whether clients occasionally put, pause, run or delete a recurring schedule.</summary>
    public bool HasSchedules { get; init; }

    /// <summary>Whether backups are taken during the run, then restored and checked after it.</summary>
    public bool TakesBackups { get; init; }

    /// <summary>Whether access tokens are created and revoked during the run, and many calls are made with one.</summary>
    public bool UsesTokens { get; init; }

    /// <summary>Whether small quotas are set and deleted during the run.</summary>
    public bool UsesQuotas { get; init; }

    /// <summary>
    /// Whether clients store resume states, use external jobs, fan out and wait, once the cluster version allows it.
    /// </summary>
    public bool HasLongJobs { get; init; }

    /// <summary>Whether clients often replace running jobs, and kill, hold and retry the jobs of groups.</summary>
    public bool HasOrderedWork { get; init; }

    public static IReadOnlyList<string> Schedules { get; } = ["steady", "s1", "s2"];

    /// <summary>The queue that receives the jobs of recurring schedules.</summary>
    public const string ScheduledQueue = "scheduled";

    /// <summary>
    /// The total number of clients, including the extra ones that act on the <c>Burst</c> (many jobs with identical timing).
    /// </summary>
    public int AllClients => Clients + (Burst is null ? 0 : Burst.Clients);

    /// <summary>Queues with short-lived jobs. Such a queue is repeatedly created and removed with its last job.</summary>
    public static IReadOnlyList<string> TransientQueues { get; } = ["passing0", "passing1", "passing2"];

    /// <summary>Queues that may be paused or limited. All other queues can always make progress.</summary>
    public static IReadOnlyList<string> Limited { get; } = ["limited0", "limited1"];

    /// <summary>
    /// Whether jobs use named limits. Runs with a burst do not, because the timers of named limits count against the number of
    /// timers that one log entry may fire, and the reference model does not track them.
    /// </summary>
    public bool HasNamedLimits => Limits && Burst is null;

    /// <summary>The names and wildcard patterns of the named concurrency and rate limits that clients configure.</summary>
    public static IReadOnlyList<string> LimitSettings { get; } = ["stripe", "rated", "customer:*", "customer:2"];

    /// <summary>All queues that clients use. The burst's queue is included only if there is a burst.</summary>
    public IEnumerable<string> QueueNames =>
        Enumerable
            .Range(0, Queues)
            .Select(queue => $"q{queue}")
            .Concat(TransientQueues)
            .Concat(Limits ? Limited : [])
            .Concat(Burst is null ? [] : [Burst.Queue]);

    public static Workload Draw(int shards, RandomStreams streams)
    {
        Workload generated = WithOperations(DrawSteady(shards, streams), streams.Open("operations"));
        generated = generated with { Limits = streams.Open("limits").NextBelow(LimitsOneIn) == 0 };
        // Use recurring schedules only with the default limit on the number of queues. The schedules' queue is never removed, so
        // under a low limit it could prevent all other queues from being created.
        bool hasQueueCapacity = generated.Settings.MaxQueues == new ReplicatedSettings().MaxQueues;
        generated = generated with
        {
            HasSchedules = hasQueueCapacity && streams.Open("schedules").NextBelow(SchedulesOneIn) == 0,
        };
        generated = generated with
        {
            TakesBackups = CanBackUp(shards, generated.Settings) && streams.Open("backing up").NextBelow(2) == 0,
            // Tokens and audit entries are never removed at the end of a run, so they could keep a small state full.
            UsesTokens = generated.Settings.StateHighWaterPages == 0 && streams.Open("tokens").NextBelow(TokensOneIn) == 0,
            UsesQuotas = generated.Settings.StateHighWaterPages == 0 && streams.Open("quotas").NextBelow(QuotasOneIn) == 0,
            HasLongJobs = streams.Open("long jobs").NextBelow(LongJobsOneIn) == 0,
            HasOrderedWork = streams.Open("ordered work").NextBelow(OrderedWorkOneIn) == 0,
        };
        SplitMix64 random = streams.Open("burst");
        return random.NextBelow(BurstOneIn) == 0 && Burst.HasCapacity(generated.Settings)
            ? generated with
            {
                Burst = Burst.Draw(random),
            }
            : generated;
    }

    /// <summary>
    /// Returns whether a run with these settings can take backups. It needs several shards, and an idempotency window that
    /// outlasts the pause in cross-shard messages during a backup; a real server rejects shorter windows.
    /// </summary>
    public static bool CanBackUp(int shards, ReplicatedSettings settings) =>
        shards > 1 && settings.IdempotencyWindowMs >= JobLimits.MinIdempotencyMs;

    private static Workload WithOperations(Workload generated, SplitMix64 random)
    {
        if (random.NextBelow(OperationsOneIn) > 0)
            return generated;
        int jobsPerEntry = random.NextBelow(3) == 0 ? generated.Settings.OperationJobsPerEntry : 1 + (int)random.NextBelow(6);
        long max = random.NextBelow(4) == 0 ? 1 + random.NextBelow(3) : generated.Settings.MaxOperations;
        return generated with
        {
            Operates = true,
            Settings = generated.Settings with { OperationJobsPerEntry = jobsPerEntry, MaxOperations = max },
        };
    }

    private static Workload DrawSteady(int shards, RandomStreams streams)
    {
        SplitMix64 random = streams.Open("workload");
        return new Workload(
            shards,
            Clients: 2 + (int)random.NextBelow(6),
            Queues: 1 + (int)random.NextBelow(5),
            ThinkMs: DrawThink(random),
            BigPercent: random.NextBelow(2) == 0 ? 0 : 2 + (int)random.NextBelow(10)
        ) with
        {
            Settings = DrawSettings(random),
        };
    }

    /// <summary>Returns every client's steps in order, as many as fit into the duration.</summary>
    public IReadOnlyList<ClientStep> Steps(long durationMs, RandomStreams streams)
    {
        HashSet<int> skipped = [.. LeftOut];
        var steps = new List<ClientStep>();
        for (int client = 0; client < Clients; client++)
        {
            SplitMix64 own = streams.Open("steps", client);
            SplitMix64 operating = streams.Open("operating steps", client);
            SplitMix64 limiting = streams.Open("limiting steps", client);
            SplitMix64 scheduling = streams.Open("scheduling steps", client);
            SplitMix64 continuing = streams.Open("long job steps", client);
            SplitMix64 ordering = streams.Open("ordered steps", client);
            int index = 0;
            int hurried = 0;
            for (long ms = 0; ms < durationMs; index++)
            {
                long think = own.NextBelow(2 * ThinkMs);
                if (hurried-- > 0)
                    think %= HurriedThinkMs;
                ms += think + 1;
                StepKind kind = Operating(Ordering(Continuing(DrawKind(own), continuing), ordering), operating);
                if (Limits && limiting.NextBelow(25) == 0)
                    kind = StepKind.Limit;
                if (HasSchedules && scheduling.NextBelow(SchedulingMs) < ThinkMs)
                    kind = StepKind.Schedule;
                if (kind is StepKind.Purge or StepKind.Redrive or StepKind.Bulk)
                    hurried = HurriedSteps;
                var step = new ClientStep((index * MaxClients) + client + 1, client, think, kind, own.NextUInt64());
                if (!skipped.Contains(step.Number))
                    steps.Add(step);
            }
        }

        if (Burst is not null)
            AddBurst(Burst, steps, skipped, streams);
        return steps;
    }

    private void AddBurst(Burst burst, List<ClientStep> steps, HashSet<int> skipped, RandomStreams streams)
    {
        for (int client = 0; client < Burst.Clients; client++)
        {
            SplitMix64 own = streams.Open("burst steps", client);
            int index = 0;
            foreach (StepKind kind in burst.Steps(client))
            {
                long think = index == 0 ? burst.AtMs + (client == 0 ? 0 : burst.DueMs / 2) : own.NextBelow(2);
                var step = new ClientStep(
                    (index * MaxClients) + Clients + client + 1,
                    Clients + client,
                    think,
                    kind,
                    own.NextUInt64()
                );
                if (!skipped.Contains(step.Number))
                    steps.Add(step);
                index++;
            }
        }
    }

    public override string ToString() =>
        $"{Clients} clients, {Queues} queues, think {ThinkMs} ms, big {BigPercent} %, {LeftOut.Count} steps skipped, "
        + $"{(Operates ? "purges, " : "")}{(Limits ? "limits, " : "")}{(HasSchedules ? "schedules, " : "")}"
        + $"{(TakesBackups ? "backups, " : "")}{(UsesTokens ? "tokens, " : "")}{(UsesQuotas ? "quotas, " : "")}"
        + $"{(HasLongJobs ? "long jobs, " : "")}{(HasOrderedWork ? "ordered work, " : "")}"
        + $"{(Burst is null ? "" : $"{Burst}, ")}{Settings}";

    /// <summary>
    /// Picks the average pause between a client's calls, in ms. One seed in four gets short pauses. In the others, clients make
    /// only a few calls per second, so that those runs finish faster and more seeds can be tested.
    /// </summary>
    private static long DrawThink(SplitMix64 random)
    {
        long generated = random.NextBelow(1_000);
        return generated < 250 ? 5 + (generated / 4) : 100 + ((generated - 250) / 2);
    }

    /// <summary>
    /// Replaces a small share of the client steps with operator actions, such as purges, redrives, manual retries and bulk
    /// changes.
    /// </summary>
    private StepKind Operating(StepKind generated, SplitMix64 random) =>
        !Operates
            ? generated
            : random.NextBelow(120) switch
            {
                0 => StepKind.Purge,
                <= 3 => StepKind.Redrive,
                <= 7 => StepKind.ReadOperation,
                <= 12 => StepKind.Retry,
                <= 16 => StepKind.Bulk,
                <= 22 => StepKind.Change,
                _ => generated,
            };

    /// <summary>
    /// Replaces a third of the client steps with those of long jobs. They include more lease requests, because such jobs need
    /// several leases and create further jobs.
    /// </summary>
    private StepKind Continuing(StepKind generated, SplitMix64 random) =>
        !HasLongJobs
            ? generated
            : random.NextBelow(60) switch
            {
                < 8 => StepKind.ContinueWork,
                < 12 => StepKind.Wait,
                < 13 => StepKind.EnqueueExternal,
                < 16 => StepKind.Complete,
                < 20 => StepKind.Lease,
                _ => generated,
            };

    /// <summary>Replaces half of the client steps with those of work whose order matters.</summary>
    private StepKind Ordering(StepKind generated, SplitMix64 random) =>
        !HasOrderedWork
            ? generated
            : random.NextBelow(80) switch
            {
                < 8 => StepKind.EnqueueVersion,
                < 12 => StepKind.EnqueueEvents,
                < 26 => StepKind.FinishOrKill,
                < 30 => StepKind.HandleDeath,
                < 31 => StepKind.PutOnDead,
                < 40 => StepKind.Lease,
                _ => generated,
            };

    private static StepKind DrawKind(SplitMix64 random)
    {
        long at = random.NextBelow(Weights.Sum(pair => pair.Weight));
        foreach ((StepKind kind, int weight) in Weights)
        {
            if (at < weight)
                return kind;
            at -= weight;
        }

        return StepKind.Enqueue;
    }

    private static ReplicatedSettings DrawSettings(SplitMix64 random)
    {
        // The store groups delayed jobs into sets of pages (districts) by due time, up to a horizon. Use a short horizon, so that
        // jobs move between districts within one run.
        long horizonMs = 3_000 + random.NextBelow(37_000);
        long pagesPerDistrict = 1 + random.NextBelow(8);
        var defaults = new ReplicatedSettings();
        if (random.NextBelow(2) == 0)
            defaults = defaults with
            {
                HorizonMs = horizonMs,
                PagesPerDistrict = pagesPerDistrict,
                LargeStatePages = 20 * pagesPerDistrict,
            };
        if (random.NextBelow(2) == 0)
            return defaults;
        bool isSmall = random.NextBelow(2) == 0;
        bool isFull = isSmall && random.NextBelow(2) == 0;
        return defaults with
        {
            MaxIdempotencyKeys = isSmall && random.NextBelow(2) == 0 ? 2 + random.NextBelow(40) : defaults.MaxIdempotencyKeys,
            MaxQueues = isSmall && random.NextBelow(3) == 0 ? 1 + random.NextBelow(3) : defaults.MaxQueues,
            StateHighWaterPages = isFull ? 30 + random.NextBelow(300) : 0,
            DefaultKeepFinished = random.NextBelow(2) == 0 ? 5 + random.NextBelow(100) : defaults.DefaultKeepFinished,
            // If the run limits the size of the state, finished jobs must be removed soon. Otherwise the state would stay full
            // and reject all new work.
            DefaultKeepMs = isFull || random.NextBelow(2) == 0 ? 2_000 + random.NextBelow(20_000) : defaults.DefaultKeepMs,
            IdempotencyWindowMs = random.NextBelow(2) == 0 ? 5_000 + random.NextBelow(20_000) : defaults.IdempotencyWindowMs,
            DefaultLeaseMs = 500 + random.NextBelow(5_000),
            DefaultMaxAttempts = 1 + (int)random.NextBelow(25),
        };
    }
}
