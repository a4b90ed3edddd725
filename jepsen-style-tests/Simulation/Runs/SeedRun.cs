using RaftQueue.Checkers;
using RaftQueue.Checkers.Model;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.Simulation;

/// <summary>The run of one seed: a phase of faults and client calls, followed by healing, draining and checking.</summary>
internal sealed partial class SeedRun : IDisposable
{
    private const long MinMs = 60_000;

    /// <summary>The time limit for each step of recovery after the faults end. The longest in 5,600 runs was 5.6 s.</summary>
    public const long RecoveryMs = 10_000;
    public const long LossyRecoveryMs = 20_000; // the limit on a lossy network; the longest observed was 7.9 s

    /// <summary>
    /// The time limit for the first response after all faults have ended. It allows for a first call that only fails once its
    /// request deadline has passed.
    /// </summary>
    private const long FirstResponseMs = 15_000;

    private const long MaxBehindMs = TimeChecker.StepMs + 100;

    private readonly SimulatedCluster _cluster;
    private readonly ClusterWatch _watch;
    private readonly FaultInjector _faults;
    private readonly List<SimulatedClient> _clients = [];
    private readonly ClientShared _shared;
    private readonly SeedEnd _end;
    private readonly BackupClient? _backups;
    private readonly TokenClient? _tokens;
    private readonly QuotaClient? _quotas;
    private readonly long _startedAt;
    private readonly RandomStreams _streams;
    private bool _clientsContinue;

    public SeedRun(ulong seed)
        : this(seed, SeedPlan.Draw(new RandomStreams(seed))) { }

    /// <summary>Creates a run of the given plan, with the workload and faults that the seed generates for it.</summary>
    public SeedRun(ulong seed, SeedPlan plan)
        : this(seed, plan, FaultSchedule.Draw(plan, new RandomStreams(seed)), plan.DrawWorkload(new RandomStreams(seed))) { }

    /// <summary>
    /// Creates a run of the given plan, faults and workload. All other randomness comes from the seed's streams.
    /// </summary>
    public SeedRun(ulong seed, SeedPlan plan, FaultSchedule schedule, Workload workload)
    {
        Plan = plan;
        Schedule = schedule;
        Workload = workload;
        var streams = new RandomStreams(seed);
        _cluster = new SimulatedCluster(plan.Nodes, plan.Shards, streams.SeedOf("cluster"), options =>
            options with
            {
                Durability = plan.RepliesFromMemory ? Durability.QuorumMemory : Durability.QuorumFsync,
                CheckpointLogMiB = 1,
                ResidentPagesPerShard = plan.ResidentPagesFor(workload),
                MemoryBudgetMiB = 64,
                HeartbeatMs = plan.SlowNodes.Contains(options.NodeId.Value) ? 200 : options.HeartbeatMs,
                ElectionTimeoutMs = plan.SlowNodes.Contains(options.NodeId.Value) ? 600 : options.ElectionTimeoutMs,
                MaxPendingRequests = plan.MaxPendingRequests,
                MaxPendingBytes = plan.MaxPendingBytes,
                MaxLeaseWaiters = plan.MaxLeaseWaiters,
                MaxOpenReads = plan.MaxOpenReads,
                Settings = workload.Settings,
            }
        );
        _cluster.Network.MaxQueuedBytes = plan.MaxQueuedBytes;
        _startedAt = Now;
        History = new History(() => Now, _cluster.AddToTimeline);
        Findings = new Findings(BuildReport);
        _cluster.OmitsTimelineFromErrors = true;
        _watch = new ClusterWatch(_cluster, plan.Shards, Findings)
        {
            MaxDriftPpm = schedule
                .Events.Where(fault => fault.Kind == FaultKind.DriftClock)
                .Select(fault => Math.Abs(fault.Amount))
                .Append(0)
                .Max(),
            MaxMessageDelayMs = plan.NetworkConditions.MaxDelayMs(),
        };
        _faults = new FaultInjector(_cluster, schedule, History, _watch.Disks, plan.Shards);
        _faults.OnStopping = _watch.OnStopping;
        _faults.Upgrades.OnUnsupported = _watch.Upgrades.OnUnsupported;
        _faults.Budget.RepliesFromMemory = plan.RepliesFromMemory;
        _streams = streams;
        // A revocation lists the tokens in one node's state, which could contain a flipped bit.
        if (workload.UsesTokens && !plan.CorruptsState)
            _tokens = new TokenClient(_cluster, streams.Open("token client"), Tally);
        // A leader passes on the quotas in its own state, which could contain a flipped bit too.
        if (workload.UsesQuotas && !plan.CorruptsState)
            _quotas = new QuotaClient(_cluster, streams.Open("quota client"), Tally);
        _shared = new ClientShared(_tokens);
        IReadOnlyList<ClientStep> steps = workload.Steps(plan.DurationMs + (plan.HealsMajorityFirst ? MajorityMs : 0), streams);
        for (int i = 0; i < workload.AllClients; i++)
        {
            _clients.Add(new SimulatedClient(_cluster, workload, steps, History, _shared, i));
        }

        _end = new SeedEnd(_cluster, _watch, History, workload, Tally);
        // A backup copies one node's checkpoints, so it would contain a flipped bit that the cluster has not noticed yet.
        if (workload.TakesBackups && !plan.CorruptsState)
            _backups = new BackupClient(_cluster, streams.Open("backups"), Tally);
        _faults.Upgrades.OnRequest = fault =>
        {
            if (fault.Salt % 2 == 1)
                _backups?.RequestNow();
        };
    }

    public SeedPlan Plan { get; }

    public FaultSchedule Schedule { get; }

    public Workload Workload { get; }

    public History History { get; }

    public Findings Findings { get; }

    public int Faults => _faults.Injected.Values.Sum();

    public RecoveryTimes Times { get; } = new();

    /// <summary>
    /// How long after their due time jobs became ready, in milliseconds: for all jobs, and for those due after the faults healed.
    /// </summary>
    public (IReadOnlyList<long> All, IReadOnlyList<long> Healed) LateMs => _end.LateMs;

    /// <summary>
    /// Counts how often timers, such as due times and lease expiries, fell behind because more were due than the state machine
    /// fires per log entry.
    /// </summary>
    public ModelBacklog Behind => _end.Behind;

    public IReadOnlyDictionary<FaultKind, int> FaultsInjected => _faults.Injected;

    /// <summary>
    /// The number of scheduled faults, by kind, that were skipped because they could not be injected when their time came.
    /// </summary>
    public IReadOnlyDictionary<FaultKind, int> FaultsSkipped => _faults.Skipped;

    public long DiskErrors => _cluster.Nodes.Sum(node => node.DiskErrors);

    public RunTally Tally { get; } = new();

    /// <summary>
    /// Sets a callback that receives each timeline line as it is added, and the start and end of each client call.
    /// </summary>
    public Action<string>? Watch
    {
        set
        {
            _cluster.Timeline.Watch = value;
            History.Observer = value is null
                ? null
                : (call, hasEnded) => _cluster.Timeline.Show(hasEnded ? CallText.Completion(call) : CallText.Invocation(call));
        }
    }

    /// <summary>
    /// A hash of all network traffic, loop iterations, disk operations, calls and faults. Equal hashes show that a run was
    /// reproduced exactly.
    /// </summary>
    public ulong Hash => SplitMix64.Mix(History.EventHash ^ _cluster.Digest);

    /// <summary>The total number of loop iterations, disk operations, network writes and client calls.</summary>
    public long Events => _cluster.Events + History.Operations.Count;

    public double SimulatedSeconds => (Now - _startedAt) / 1e6;

    /// <summary>
    /// The simulated seconds until all faults were healed, including the phase in which only a majority of the nodes was healed.
    /// </summary>
    public double FaultSeconds { get; private set; }

    public IEnumerable<IReadOnlyList<ReadOnlyMemory<byte>>> Logs => _watch.Logs;

    public PagesCompared Pages => _watch.Pages.Compared;

    private long Now => _cluster.Clock.MonotonicMicroseconds;

    /// <summary>
    /// Executes the run. It never throws; violations are added to <see cref="Findings"/>. An aborted run is checked with the data
    /// collected so far.
    /// </summary>
    public void Run()
    {
        bool ended = Findings.Try(Execute);
        Tally.LivesEnded = _watch.LivesEnded;
        Tally.LivesUnseen = _watch.LivesUnseen;
        Tally.Record(_faults.Startup, _faults.CorruptDisks, _faults.Disks);
        Tally.NetworkEffects.Add(_cluster.Network.Effects);
        Tally.RunsFromMemory = Plan.RepliesFromMemory ? 1 : 0;
        Tally.TailsLost = _faults.Budget.TailsLost;
        Tally.Evictions = _cluster.Nodes.Sum(node => node.Evictions);
        GroundTruth? truth = _end.RunCheckers(Findings, ended);
        Findings.Try(CountUpgrades);
        if (truth is null)
            return;
        Findings.Try(() => _watch.Upgrades.Check(_faults.Upgrades.Requests, truth));
        if (_watch.Upgrades.RoseAutomatically)
            RunTally.Count(Tally.Upgrades, "automatic upgrades");
        Findings.Try(() => _tokens?.Check(truth));
        if (ended)
            Findings.Try(() => _backups?.CheckRestores(Workload, truth, _watch.Upgrades));
    }

    public void Dispose() => _cluster.Dispose();

    private void Execute()
    {
        _cluster.AfterStep = () =>
        {
            // First mark the nodes that have shut down gracefully as down, because they have disposed of the state that the
            // invariant checks would inspect.
            _faults.ReapStopped();
            // Check the invariants before the due faults can take a node down, and again afterwards, in case a node was started.
            _watch.AfterStep();
            if (_faults.RunDue())
                _watch.AfterStep();
            foreach (SimulatedClient client in _clients)
                client.Poll();
            if (_clientsContinue)
                RunClientsDuringMajority();
        };
        _cluster.Network.Conditions = Plan.NetworkConditions;
        _cluster.PreviousRelease = Plan.MixesReleases ? Plan.PreviousRelease : Releases.New;
        _cluster.Nodes.ForEach(node => node.InstalledRelease = _cluster.PreviousRelease);
        _cluster.StartAll();
        RunFaultPhase();
        if (Plan.HealsMajorityFirst)
            RequireMajorityProgress(_streams.Open("majority"));
        if (_cluster.CorruptedStates.Any)
            SettleStates();
        FaultSeconds = SimulatedSeconds;
        Heal();
        _end.DeleteSchedules();
        _end.Drain();
        // Every accepted job has ended. The remaining checks need room for new ones.
        _quotas?.AfterDrain();
        _end.LiftLimits();
        new IdleWorkers(_cluster, _end, History, Tally, _streams.Open("idle workers")).Verify(Workload);
        new FullQueue(_cluster, _end, History, Tally, _streams.Open("full queue")).Verify("q0");
        new PromptResponses(_cluster, _end, History, Times, Tally).Verify(Workload.Queues);
        // Finish all jobs once more. The previous check broke connections, which may have caused a lost request to be resent and
        // to make a job ready.
        _end.Drain();
        _end.RecordFinalState();
        foreach (string reached in _shared.FinishingLeases.SelectMany(request => request.Cases()))
            RunTally.Count(Tally.Accepted, reached);
        _cluster.RunFor(Math.Max(0, MinMs - ((Now - _startedAt) / 1000)));
    }

    private void RunFaultPhase()
    {
        long end = Now + (Plan.DurationMs * 1000);
        while (Now < end)
        {
            foreach (SimulatedClient client in _clients)
                client.Act();
            _backups?.Act();
            _tokens?.Act();
            _quotas?.Act();
            long next = Math.Min(end, _faults.NextMicroseconds);
            foreach (SimulatedClient client in _clients)
                next = Math.Min(next, client.NextMicroseconds);
            _cluster.Step(Math.Max(next, Now + 1));
        }

        _backups?.Leave();
    }

    /// <summary>
    /// Removes all injected faults and requires that, within bounded time, every node is running, knows a leader, is a voter and
    /// accepts jobs (property P11).
    /// </summary>
    private void Heal()
    {
        long since = Now;
        _end.Recovery = (History.NextNs(), FirstResponseMs * 1_000_000);
        _faults.HealAll();
        RequireEventually(_faults.StartHealed, "all nodes are running");
        int turn = 0;
        (bool isShown, string what) = RequireProgress("q0", () => _cluster.Nodes[turn++ % _cluster.Nodes.Count], since);
        RunTally.Count(Tally.Healed, $"first job {what}");
        if (isShown)
            Times.FirstResponseMs.Add((Now - since) / 1000);
        RequireEventually(
            () => Enumerable.Range(0, Plan.Shards).All(shard => _cluster.Leader(shard) is not null),
            "every shard has a leader"
        );
        RequireEventually(
            () =>
            {
                _faults.RestoreMembers();
                return _faults.CorruptDisks.IsComplete()
                    && _cluster.Nodes.TrueForAll(node => node.Node is { IsReady: true })
                    && Enumerable.Range(0, Plan.Shards).All(HasAllVoters);
            },
            "every node is a voter of every shard, may vote, is ready, and has read all corrupted data"
        );
        Times.FullRecoveryMs.Add((Now - since) / 1000);
        _faults.ClearCorruption();
        _cluster.RunUntil(() => _clients.TrueForAll(client => client.IsIdle), "every call completes", 25_000, 20);
        RequireEventually(
            () =>
                Enumerable
                    .Range(0, Plan.Shards)
                    .All(shard => _cluster.Leader(shard) is { } leader && BehindMs(leader, shard) <= MaxBehindMs),
            "cluster time is accurate"
        );
        CompleteUpgrade();
        _quotas?.Finish();
        _end.HealedMs = _cluster.Clock.WallUnixMs;
        _end.ProbeEveryNode();
        _end.EndPauses();
    }

    /// <summary>
    /// Advances time until the condition holds, and reports a liveness violation (P11) if that takes longer than
    /// <see cref="RecoveryMs"/>.
    /// </summary>
    private void RequireEventually(Func<bool> isDone, string what)
    {
        long since = Now;
        _cluster.RunUntil(isDone, what, RecoveryMs, 20);
        Times.Met(what, (Now - since) / 1000);
    }

    private static long BehindMs(SimulatedNode leader, int shard) =>
        leader.Clock.TrueUnixMs - leader.Node!.Parts.Replica.Shards[shard].Clock.NowMs;

    private bool HasAllVoters(int shard) =>
        _cluster.Nodes.TrueForAll(node =>
            node.Node!.Parts.Replica.Shards[shard].Raft is { CanVote: true, Membership: { IsJoint: false } membership }
            && _cluster.Nodes.TrueForAll(each =>
                membership.IsVoter(each.Id) && membership.Contains(each.Id, each.Node!.Parts.Shared.Incarnation)
            )
        );
}
