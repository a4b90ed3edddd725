using RaftQueue.Checkers;
using RaftQueue.Checkers.Model;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.Simulation;

/// <summary>One seed: faults and clients for a while, then everything heals, drains and is checked.</summary>
internal sealed partial class SeedRun : IDisposable
{
    private const long LeastMs = 60_000;

    /// <summary>Everything that has to happen after faults ended happens within this, each part by itself; 5.6 s was the longest of 5,600 runs.</summary>
    private const long RecoveryMs = 10_000;
    private const long LossyRecoveryMs = 20_000; // where messages are lost on the way to a leader who is not healed: 7.9 s

    /// <summary>Until the first answer after everything healed; the call may be one that waits for its deadline.</summary>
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

    /// <summary>What the seed draws.</summary>
    public SeedRun(ulong seed)
        : this(seed, SeedPlan.Draw(new RandomStreams(seed)))
    {
    }

    /// <summary>Any plan, with the load and the faults that the seed draws for it.</summary>
    public SeedRun(ulong seed, SeedPlan plan)
        : this(seed, plan, FaultSchedule.Draw(plan, new RandomStreams(seed)), plan.DrawWorkload(new RandomStreams(seed)))
    {
    }

    /// <summary>Any plan, faults and load; all other chance comes from the seed's streams.</summary>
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

    /// <summary>All that is wrong with the run.</summary>
    public Findings Findings { get; }

    public int Faults => _faults.Made.Values.Sum();

    /// <summary>How long recovery took.</summary>
    public RecoveryTimes Times { get; } = new();

    /// <summary>How late jobs became ready, of all and of those whose time came after the heal, ms.</summary>
    public (IReadOnlyList<long> All, IReadOnlyList<long> Healed) LateMs => _end.LateMs;

    /// <summary>How often more was due than one entry may carry out.</summary>
    public ModelBehind Behind => _end.Behind;

    public IReadOnlyDictionary<FaultKind, int> FaultsMade => _faults.Made;

    /// <summary>Faults that could not happen when their time came.</summary>
    public IReadOnlyDictionary<FaultKind, int> FaultsLeftOut => _faults.LeftOut;

    /// <summary>Operations of disks that failed.</summary>
    public long DiskErrors => _cluster.Nodes.Sum(node => node.DiskErrors);

    /// <summary>What was looked at.</summary>
    public RunTally Tally { get; } = new();

    /// <summary>Gets every line of the timeline as it comes, and every call of a client as it begins and ends.</summary>
    public Action<string>? Watch
    {
        set
        {
            _cluster.Timeline.Watch = value;
            History.Watch = value is null ? null : (call, hasEnded) => _cluster.Timeline.Show(hasEnded ? CallText.Ends(call) : CallText.Begins(call));
        }
    }

    /// <summary>Over everything that happened: frames, slices, disk operations, calls and faults.</summary>
    public ulong Hash => SplitMix64.Mix(History.EventHash ^ _cluster.Digest);

    /// <summary>Slices of loops, disk operations, chunks of bytes and calls.</summary>
    public long Events => _cluster.Events + History.Operations.Count;

    public double SimulatedSeconds => (Now - _startedAt) / 1e6;

    /// <summary>Of these so many until everything healed: clients and faults at first, then a majority alone, with all that is left broken.</summary>
    public double FaultSeconds { get; private set; }

    public int Entries => _watch.Entries;

    public PagesCompared Pages => _watch.Pages.Compared;

    private long Now => _cluster.Clock.MonotonicMicroseconds;

    /// <summary>
    /// Never throws: what is wrong is in <see cref="Findings"/>. A run that cannot go on to its end is judged by what there is.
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
            // Who has stopped in good order has given back all that there was to look at.
            _faults.ReapStopped();
            // Before a fault takes a node away, and as a life begins.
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
        // That broke connections: a request whose frame the weather had lost left once more, and may have made a job ready.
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

    /// <summary>P11: everybody is back, knows a leader, is a voter and takes jobs within bounded time.</summary>
    private void Heal()
    {
        long since = Now;
        _end.Recovery = (History.NextNs(), FirstAnswerMs * 1_000_000);
        _faults.HealAll();
        Demand(_faults.StartHealed, "all nodes run");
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
            "every node is a voter of every shard, may vote and is ready, and has read all that was damaged");
        Times.WholeMs.Add((Now - since) / 1000);
        _faults.NothingIsDamaged();
        _cluster.RunUntil(() => _clients.TrueForAll(client => client.IsIdle), "every call ends", 25_000, 20);
        Demand(
            () => Enumerable.Range(0, Plan.Shards).All(shard => _cluster.Leader(shard) is { } leader && BehindMs(leader, shard) <= MostBehindMs),
            "cluster time is right");
        _end.HealedMs = _cluster.Clock.WallUnixMs;
        _end.TryEveryNode();
        _end.LiftLimits();
    }

    /// <summary>P11, with the bound of every part of recovery.</summary>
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
