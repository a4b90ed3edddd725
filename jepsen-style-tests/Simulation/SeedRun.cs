using RaftQueue.Checkers;
using RaftQueue.Checkers.Model;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.Simulation;

/// <summary>The run of one seed: a phase of faults and client calls, followed by healing, draining and checking.</summary>
internal sealed partial class SeedRun : IDisposable
{
    private const long LeastMs = 60_000;

    /// <summary>The time limit for each step of recovery after the faults end. The longest in 5,600 runs was 5.6 s.</summary>
    private const long RecoveryMs = 10_000;
    private const long LossyRecoveryMs = 20_000; // if messages to an unhealed leader are lost; the longest was 7.9 s

    /// <summary>The time limit for the first response after healing. The first call may have to wait for its deadline.</summary>
    private const long FirstAnswerMs = 15_000;

    private const long MostBehindMs = TimeChecker.StepMs + 100;

    private readonly SimulatedCluster _cluster;
    private readonly ClusterWatch _watch;
    private readonly FaultInjector _faults;
    private readonly List<SimulatedClient> _clients = [];
    private readonly SeedEnd _end;
    private readonly BackupClient? _backups;
    private readonly long _startedAt;
    private readonly RandomStreams _streams;
    private bool _clientsGoOn;

    /// <summary>Creates the run that the seed generates.</summary>
    public SeedRun(ulong seed)
        : this(seed, SeedPlan.Draw(new RandomStreams(seed)))
    {
    }

    /// <summary>Creates a run of the given plan, with the workload and faults that the seed generates for it.</summary>
    public SeedRun(ulong seed, SeedPlan plan)
        : this(seed, plan, FaultSchedule.Draw(plan, new RandomStreams(seed)), plan.DrawWorkload(new RandomStreams(seed)))
    {
    }

    /// <summary>
    /// Creates a run of the given plan, faults and workload. All other randomness comes from the seed's streams.
    /// </summary>
    public SeedRun(ulong seed, SeedPlan plan, FaultSchedule schedule, Workload workload)
    {
        Plan = plan;
        Schedule = schedule;
        Workload = workload;
        var streams = new RandomStreams(seed);
        _cluster = new SimulatedCluster(
            plan.Nodes,
            plan.Shards,
            streams.SeedOf("cluster"),
            options => options with
            {
                Durability = plan.RepliesFromMemory ? Durability.QuorumMemory : Durability.QuorumFsync,
                CheckpointLogMiB = 1,
                ResidentPagesPerShard = plan.ResidentPagesFor(workload),
                MemoryBudgetMiB = 64,
                MaxPendingRequests = plan.MaxPendingRequests,
                MaxPendingBytes = plan.MaxPendingBytes,
                MaxLeaseWaiters = plan.MaxLeaseWaiters,
                MaxOpenReads = plan.MaxOpenReads,
                Settings = workload.Settings,
            });
        _cluster.Network.MaxQueuedBytes = plan.MaxQueuedBytes;
        _startedAt = Now;
        History = new History(() => Now, _cluster.Tell);
        Findings = new Findings(Story);
        _cluster.IsToldElsewhere = true;
        _watch = new ClusterWatch(_cluster, plan.Shards, Findings)
        {
            MostDriftPpm = schedule.Events.Where(fault => fault.Kind == FaultKind.DriftClock).Select(fault => Math.Abs(fault.Amount)).Append(0).Max(),
            MostLateMs = plan.Weather.MostLate(),
        };
        _faults = new FaultInjector(_cluster, schedule, History, _watch.Disks, plan.Shards);
        _faults.Stops = _watch.Stops;
        _faults.Budget.RepliesFromMemory = plan.RepliesFromMemory;
        _streams = streams;
        var shared = new ClientShared();
        IReadOnlyList<ClientStep> steps = workload.Steps(plan.DurationMs + (plan.HealsMajorityFirst ? MajorityMs : 0), streams);
        for (int i = 0; i < workload.AllClients; i++)
        {
            _clients.Add(new SimulatedClient(_cluster, workload, steps, History, shared, i));
        }

        _end = new SeedEnd(_cluster, _watch, History, workload, Tally);
        // A backup copies one node's checkpoints, so it would contain a flipped bit that the cluster has not noticed yet.
        if (workload.TakesBackups && !plan.SpoilsState) _backups = new BackupClient(_cluster, streams.Open("backups"), Tally);
    }

    public SeedPlan Plan { get; }

    public FaultSchedule Schedule { get; }

    public Workload Workload { get; }

    public History History { get; }

    /// <summary>The violations found in the run.</summary>
    public Findings Findings { get; }

    public int Faults => _faults.Made.Values.Sum();

    public RecoveryTimes Times { get; } = new();

    /// <summary>How late jobs became ready, in milliseconds: for all jobs, and for those due after healing.</summary>
    public (IReadOnlyList<long> All, IReadOnlyList<long> Healed) LateMs => _end.LateMs;

    /// <summary>How often more work was due than one entry may process.</summary>
    public ModelBehind Behind => _end.Behind;

    public IReadOnlyDictionary<FaultKind, int> FaultsMade => _faults.Made;

    /// <summary>Faults that were skipped because they were impossible when due.</summary>
    public IReadOnlyDictionary<FaultKind, int> FaultsLeftOut => _faults.LeftOut;

    /// <summary>The number of failed disk operations.</summary>
    public long DiskErrors => _cluster.Nodes.Sum(node => node.DiskErrors);

    /// <summary>The coverage counters.</summary>
    public RunTally Tally { get; } = new();

    /// <summary>
    /// Sets a callback that receives each timeline line as it is added, and the start and end of each client call.
    /// </summary>
    public Action<string>? Watch
    {
        set
        {
            _cluster.Timeline.Watch = value;
            History.Watch = value is null ? null : (call, hasEnded) => _cluster.Timeline.Show(hasEnded ? CallText.Ends(call) : CallText.Begins(call));
        }
    }

    /// <summary>A hash of all events: frames, slices, disk operations, calls and faults.</summary>
    public ulong Hash => SplitMix64.Mix(History.EventHash ^ _cluster.Digest);

    /// <summary>The number of loop slices, disk operations, network chunks and calls.</summary>
    public long Events => _cluster.Events + History.Operations.Count;

    public double SimulatedSeconds => (Now - _startedAt) / 1e6;

    /// <summary>The simulated seconds until everything healed, including the majority-only phase.</summary>
    public double FaultSeconds { get; private set; }

    public int Entries => _watch.Entries;

    public PagesCompared Pages => _watch.Pages.Compared;

    private long Now => _cluster.Clock.MonotonicMicroseconds;

    /// <summary>
    /// Executes the run. It never throws; violations are added to <see cref="Findings"/>. An aborted run is checked with the data
    /// collected so far.
    /// </summary>
    public void Run()
    {
        bool ended = Findings.Try(Go);
        Tally.LivesEnded = _watch.LivesEnded;
        Tally.LivesUnseen = _watch.LivesUnseen;
        Tally.Note(_faults.Starts, _faults.Damaged, _faults.Disks);
        Tally.Weather.Add(_cluster.Network.Weathered);
        Tally.RunsFromMemory = Plan.RepliesFromMemory ? 1 : 0;
        Tally.TailsLost = _faults.Budget.TailsLost;
        Tally.Evictions = _cluster.Nodes.Sum(node => node.Evictions);
        Truth? truth = _end.Judge(Findings, ended);
        if (ended && truth is not null) Findings.Try(() => _backups?.CheckRestores(Workload, truth));
    }

    public void Dispose() => _cluster.Dispose();

    private void Go()
    {
        _cluster.AfterStep = () =>
        {
            // A node that stopped gracefully has released all the state that could be inspected.
            _faults.ReapStopped();
            // Observe before a fault takes a node down, and again after a node starts.
            _watch.AfterStep();
            if (_faults.RunDue()) _watch.AfterStep();
            foreach (SimulatedClient client in _clients) client.Poll();
            if (_clientsGoOn) ActBesideMajority();
        };
        _cluster.Network.Weather = Plan.Weather;
        _cluster.StartAll();
        Disturb();
        if (Plan.HealsMajorityFirst) DemandProgressOfMajority(_streams.Open("majority"));
        if (_cluster.Spoiled.Any) SettleStates();
        FaultSeconds = SimulatedSeconds;
        Heal();
        _end.DeleteSchedules();
        _end.Drain();
        new IdleWorkers(_cluster, _end, History, Tally, _streams.Open("idle workers")).Demand(Workload);
        new FullQueue(_cluster, _end, History, Tally, _streams.Open("full queue")).Demand("q0");
        new PromptAnswers(_cluster, _end, History, Times, Tally).Demand(Workload.Queues);
        // The last check broke connections, so a request whose frame had been lost was resent and may have made a job ready.
        _end.Drain();
        _end.NoteEnd();
        _cluster.RunFor(Math.Max(0, LeastMs - ((Now - _startedAt) / 1000)));
    }

    private void Disturb()
    {
        long end = Now + (Plan.DurationMs * 1000);
        while (Now < end)
        {
            foreach (SimulatedClient client in _clients) client.Act();
            _backups?.Act();
            long next = Math.Min(end, _faults.NextMicroseconds);
            foreach (SimulatedClient client in _clients) next = Math.Min(next, client.NextMicroseconds);
            _cluster.Step(Math.Max(next, Now + 1));
        }

        _backups?.Leave();
    }

    /// <summary>P11: within bounded time, every node is running, knows a leader, is a voter and accepts jobs.</summary>
    private void Heal()
    {
        long since = Now;
        _end.Recovery = (History.NextNs(), FirstAnswerMs * 1_000_000);
        _faults.HealAll();
        Demand(_faults.StartHealed, "all nodes are running");
        int turn = 0;
        (bool isShown, string what) = DemandProgress("q0", () => _cluster.Nodes[turn++ % _cluster.Nodes.Count], since);
        RunTally.Count(Tally.Healed, $"first job {what}");
        if (isShown) Times.FirstAnswerMs.Add((Now - since) / 1000);
        Demand(() => Enumerable.Range(0, Plan.Shards).All(shard => _cluster.Leader(shard) is not null), "every shard has a leader");
        Demand(
            () =>
            {
                _faults.RestoreMembers();
                return _faults.Damaged.AreRead() && _cluster.Nodes.TrueForAll(node => node.Node is { IsReady: true })
                    && Enumerable.Range(0, Plan.Shards).All(IsWhole);
            },
            "every node is a voter of every shard, may vote, is ready, and has read all corrupted data");
        Times.WholeMs.Add((Now - since) / 1000);
        _faults.NothingIsDamaged();
        _cluster.RunUntil(() => _clients.TrueForAll(client => client.IsIdle), "every call completes", 25_000, 20);
        Demand(
            () => Enumerable.Range(0, Plan.Shards).All(shard => _cluster.Leader(shard) is { } leader && BehindMs(leader, shard) <= MostBehindMs),
            "cluster time is accurate");
        _end.HealedMs = _cluster.Clock.WallUnixMs;
        _end.TryEveryNode();
        _end.LiftLimits();
    }

    /// <summary>P11: requires the condition to hold within the time limit for one step of recovery.</summary>
    private void Demand(Func<bool> isDone, string what)
    {
        long since = Now;
        _cluster.RunUntil(isDone, what, RecoveryMs, 20);
        Times.Met(what, (Now - since) / 1000);
    }

    private static long BehindMs(SimulatedNode leader, int shard) =>
        leader.Clock.TrueUnixMs - leader.Node!.Parts.Replica.Shards[shard].Clock.NowMs;

    private bool IsWhole(int shard) => _cluster.Nodes.TrueForAll(node =>
        node.Node!.Parts.Replica.Shards[shard].Raft is { CanVote: true, Membership: { IsJoint: false } membership }
        && _cluster.Nodes.TrueForAll(each =>
            membership.IsVoter(each.Id) && membership.Names(each.Id, each.Node!.Parts.Shared.Incarnation)));
}
