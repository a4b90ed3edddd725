using RaftQueue.Checkers;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Storage;
using RaftQueue.TestKit;

namespace RaftQueue.Simulation;

/// <summary>Injects the faults of a schedule at their times and ends them after their durations.</summary>
/// <remarks>
/// The injector makes no random decisions. An event that cannot happen, because its node is down, there is no leader or the
/// <see cref="CorruptionBudget"/> rejects it, is skipped and counted.
/// </remarks>
internal sealed class FaultInjector
{
    private const long RetryMs = 500;

    private readonly SimulatedCluster _cluster;
    private readonly FaultSchedule _schedule;
    private readonly History _history;
    private readonly NetworkFaults _network;
    private readonly MembershipFaults _members;
    private readonly long _startedAt;
    private readonly PriorityQueue<Action, (long At, long Order)> _endings = new();
    private readonly Dictionary<NodeId, (Task Stopped, long DownMs)> _stopping = [];
    private readonly Dictionary<NodeId, FaultEvent> _armed = [];
    private readonly SortedDictionary<FaultKind, int> _injected = [];
    private readonly SortedDictionary<FaultKind, int> _skipped = [];
    private int _next;
    private long _order;
    private bool _isOver;
    private IReadOnlySet<NodeId>? _healed;

    public FaultInjector(SimulatedCluster cluster, FaultSchedule schedule, History history, DiskWatch watch, int shards)
    {
        _cluster = cluster;
        _schedule = schedule;
        _history = history;
        _startedAt = Now;
        Budget = new CorruptionBudget(cluster, shards);
        Startup = new StartChecker(Budget, watch);
        CorruptDisks = new CorruptDiskScan(shards);
        var context = new FaultContext(cluster, history, Budget, Later, Replace);
        _network = new NetworkFaults(context);
        Disks = new DiskFaults(context);
        Upgrades = new UpgradeFaults(context);
        _members = new MembershipFaults(cluster, Budget, history.Fault);
        cluster.NodeFailed = NodeFailed;
        cluster.Network.PageMissing = id =>
            Require.That(
                StartChecker.MayLackPages(cluster[id.Value]),
                $"P10: node {id} lacks a page of the checkpoint that it is sending, although no fault was injected into its disk"
            );
    }

    public CorruptionBudget Budget { get; }

    /// <summary>
    /// Called just before a node that failed in the middle of a loop iteration is crashed, so that checkers can still inspect its
    /// state.
    /// </summary>
    public Action<SimulatedNode>? OnStopping { get; set; }

    /// <summary>The time at which the next fault starts or ends, in monotonic microseconds.</summary>
    public long NextMicroseconds
    {
        get
        {
            long begins = _isOver || _next == _schedule.Events.Count ? long.MaxValue : TimeOf(_schedule.Events[_next]);
            return _endings.TryPeek(out _, out (long At, long Order) ending) ? Math.Min(begins, ending.At) : begins;
        }
    }

    public IReadOnlyDictionary<FaultKind, int> Injected => _injected;

    public StartChecker Startup { get; }

    public DiskFaults Disks { get; }

    public UpgradeFaults Upgrades { get; }

    /// <summary>Checks that the nodes whose disks were still corrupt when all faults healed recover by themselves.</summary>
    public CorruptDiskScan CorruptDisks { get; }

    /// <summary>
    /// The number of scheduled faults of each kind that could not be injected, for example because their node was down.
    /// </summary>
    public IReadOnlyDictionary<FaultKind, int> Skipped => _skipped;

    private long Now => _cluster.Clock.MonotonicMicroseconds;

    /// <summary>Starts and ends the faults that are due. Returns true if anything was done.</summary>
    public bool RunDue()
    {
        bool worked = ReapStopped();
        while (_endings.TryPeek(out Action? ending, out (long At, long Order) due) && due.At <= Now)
        {
            _endings.Dequeue();
            ending();
            worked = true;
        }

        while (!_isOver && _next < _schedule.Events.Count && TimeOf(_schedule.Events[_next]) <= Now)
        {
            FaultEvent fault = _schedule.Events[_next++];
            Budget.Observe();
            string? skipReason = Inject(fault);
            SortedDictionary<FaultKind, int> counts = skipReason is null ? _injected : _skipped;
            counts[fault.Kind] = counts.GetValueOrDefault(fault.Kind) + 1;
            if (skipReason is not null)
                _history.Fault($"skipped, {skipReason}: {fault}");
            worked = true;
        }

        return worked;
    }

    /// <summary>Ends all faults, so that every node can run the new release and all nodes are connected.</summary>
    public void HealAll()
    {
        _history.Fault("all faults heal");
        Heal(_cluster.Nodes.Select(node => node.Id).ToHashSet());
        _cluster.Network.Conditions = new NetworkConditions();
        foreach (SimulatedNode node in Upgrades.InstallNewEverywhere())
            Crash(node, CrashMode.ProcessDeath, new FaultEvent(0, FaultKind.Die, default));
        foreach (SimulatedNode node in _cluster.Nodes)
        {
            if (StoredCopies.CorruptionOn(node.Disk) != CorruptedParts.None)
            {
                // Restart the node so that its startup checks read the corrupt data now.
                CorruptDisks.Add(node);
                if (node.IsRunning)
                    Crash(node, CrashMode.ProcessDeath, new FaultEvent(0, FaultKind.Die, default, DurationMs: RetryMs));
            }
            else if (node.IsRunning && !StoredCopies.HasIntactHardState(node.Disk))
            {
                Replace(node);
            }
        }
    }

    /// <summary>
    /// Ends the faults of some nodes and of the links between them. All other faults become permanent: stopped nodes stay down,
    /// partitioned nodes stay cut off, and their network conditions persist.
    /// </summary>
    public void Heal(IReadOnlySet<NodeId> healed)
    {
        _isOver = true;
        _healed = healed;
        _endings.Clear();
        _cluster.Network.Heal((from, to) => healed.Contains(from) && healed.Contains(to));
        _cluster.Network.KeepClogs((from, to) => healed.Contains(from) && healed.Contains(to));
        foreach (SimulatedNode node in _cluster.Nodes.Where(node => !healed.Contains(node.Id)))
        {
            node.Loops?.MakeStallsPermanent();
            if (node.IsPaused)
                node.PausedUntilMicroseconds = ManualLoopHost.Forever;
        }

        foreach (SimulatedNode node in _cluster.Nodes.Where(node => healed.Contains(node.Id)))
        {
            _armed.Remove(node.Id);
            node.Disk.CrashAtOperation = null;
            node.Disk.CapacityBytes = null;
            node.Disk.Broken = BrokenParts.None;
            node.Disk.ClearPlannedErrors();
            node.IsCutFromClients = false;
            node.Wake();
            node.Clock.WallOffsetMs = 0;
            foreach (string loop in Loop.All)
            {
                node.Loops?.Hold(loop, 0);
                node.Loops?.Slow(loop, 0, 0);
            }
        }
    }

    /// <summary>
    /// Starts the healed nodes that are down. Returns true once all healed nodes are running and none still considers its disk
    /// full. Call this repeatedly after <see cref="Heal"/>.
    /// </summary>
    public bool StartHealed()
    {
        ReapStopped();
        RunDue();
        foreach (SimulatedNode node in _cluster.Nodes)
        {
            if (!node.IsRunning && IsHealed(node))
                Start(node);
        }

        return _cluster.Nodes.TrueForAll(node =>
                !IsHealed(node)
                || (node.Node is { } running && !_stopping.ContainsKey(node.Id) && !running.Parts.Shared.IsDiskFull)
            )
            && _endings.Count == 0;
    }

    /// <summary>Adds removed members back to their shards, one step per call. Call this after <see cref="HealAll"/>.</summary>
    public void RestoreMembers() => _members.Restore();

    /// <summary>
    /// Clears the record of injected corruption once all nodes have healed and been checked, so that any later corruption error
    /// counts as a violation.
    /// </summary>
    public void ClearCorruption()
    {
        foreach (SimulatedNode node in _cluster.Nodes)
            node.CorruptedParts = CorruptedParts.None;
    }

    public void InjectPermanent(FaultKind kind, SimulatedNode node, ulong salt)
    {
        FaultEvent fault = new(0, kind, FaultTarget.Node(node.Id.Value), DurationMs: long.MaxValue / 4000, Salt: salt);
        _history.Fault($"permanent: {kind} of node {node.Id}");
        Inject(fault);
    }

    private bool IsHealed(SimulatedNode node) => _healed?.Contains(node.Id) ?? true;

    /// <summary>Injects a fault. Returns null on success, or the reason why it cannot be injected.</summary>
    private string? Inject(FaultEvent fault)
    {
        if (fault.Node.Resolve(_cluster) is not { } node)
            return $"no node matches {fault.Node}";
        switch (fault.Kind)
        {
            case <= FaultKind.CorruptTransfers:
                return _network.Inject(fault, node);
            case FaultKind.JumpWall:
                node.Clock.WallOffsetMs = fault.Amount;
                _history.Fault($"node {node.Id}: wall clock is off by {fault.Amount} ms");
                return null;
            case FaultKind.DriftClock:
                node.Clock.Drift(fault.Amount);
                _history.Fault($"node {node.Id}: monotonic clock runs too fast by {fault.Amount} ppm");
                return null;
            case FaultKind.CrashInDisk:
                // The fault is accepted even if the node is down; the node then crashes during its next start.
                if (_stopping.ContainsKey(node.Id))
                    return "the node is stopping";
                _armed[node.Id] = fault;
                node.Disk.CrashAtOperation = node.Disk.Operations + fault.Amount;
                return null;
            case FaultKind.LosePower when Budget.RejectsPowerLoss(node) is { } reason:
                return reason;
            case FaultKind.LosePower when !node.IsRunning:
                Budget.LosesPower(node);
                _history.Fault($"node {node.Id} loses power while it is down");
                node.Disk.Crash(CrashMode.PowerLoss, new SplitMix64(fault.Salt));
                return null;
            case FaultKind.CorruptLog or FaultKind.CorruptCheckpoint or FaultKind.CorruptHardState or FaultKind.CorruptIdentity:
            case >= FaultKind.FailCreate and <= FaultKind.BreakDisk:
                // If the node is down, the fault takes effect when it starts.
                return _stopping.ContainsKey(node.Id) ? "the node is stopping" : Disks.Inject(fault, node);
            case FaultKind.CutClients:
                return CutClients(fault, node);
            case FaultKind.InstallNewRelease or FaultKind.InstallPreviousRelease or FaultKind.RequestUpgrade:
                return Upgrades.Inject(fault, node);
            default:
                return node.IsRunning ? InjectIntoProcess(fault, node) : "the node is down";
        }
    }

    private string? InjectIntoProcess(FaultEvent fault, SimulatedNode node)
    {
        switch (fault.Kind)
        {
            case FaultKind.Die:
                Crash(node, CrashMode.ProcessDeath, fault);
                return null;
            case FaultKind.LosePower:
                Crash(node, CrashMode.PowerLoss, fault, silently: fault.Amount != 0);
                return null;
            case FaultKind.Wipe:
                return Wipe(fault, node);
            case FaultKind.CorruptState:
                return CorruptState(fault, node);
            case FaultKind.Pause:
                _history.Fault($"node {node.Id} is paused for {fault.DurationMs} ms");
                node.Pause(fault.DurationMs);
                return null;
            case FaultKind.Sleep:
                _history.Fault($"node {node.Id} sleeps for {fault.DurationMs} ms");
                node.Sleep(fault.DurationMs);
                return null;
            case FaultKind.HandOver:
                if (fault.Other.Resolve(_cluster) is not { } other || other == node)
                    return "no other node";
                _history.Fault($"node {node.Id} is asked to transfer leadership of shard {fault.Amount} to node {other.Id}");
                node.Node!.Parts.Replica.Post(new HandOver(new ShardId((ushort)fault.Amount), other.Id));
                return null;
            case FaultKind.RemoveMember or FaultKind.AddLearner or FaultKind.PromoteLearner:
                return _members.Inject(fault, node);
            case FaultKind.Stop:
                if (_stopping.ContainsKey(node.Id))
                    return "the node is stopping";
                node.Disk.CrashAtOperation = null;
                _history.Fault($"node {node.Id} is asked to stop");
                _stopping.Add(node.Id, (node.Node!.StopAsync(TimeSpan.FromMilliseconds(fault.Amount)), fault.DurationMs));
                return null;
            default:
                return _stopping.ContainsKey(node.Id) ? "the node is stopping" : Disks.Inject(fault, node);
        }
    }

    /// <summary>
    /// Handles an exception that escaped from a node's loop. If an injected fault explains it, crashes the node and returns true.
    /// </summary>
    private bool NodeFailed(SimulatedNode node, Exception exception)
    {
        bool planned = exception is SimulatedCrashException && _armed.ContainsKey(node.Id);
        bool differs = exception is StateDivergedException && _cluster.CorruptedStates.MayStop(node);
        if (exception is UnsupportedVersionException)
            Upgrades.Unsupported(node);
        else if (!planned && !differs && !IsExplainedByDiskFault(node, exception))
            return exception.InnerException is { } inner && NodeFailed(node, inner);
        FaultEvent fault = _armed.GetValueOrDefault(node.Id)
            ?? new FaultEvent(0, FaultKind.Die, default, DurationMs: RetryMs, Salt: node.FailSalt);
        _history.Fault($"node {node.Id} fails: {exception.Message}");
        OnStopping?.Invoke(node);
        Crash(node, (fault.Salt & 1) == 0 ? CrashMode.PowerLoss : CrashMode.ProcessDeath, fault);
        return true;
    }

    /// <summary>
    /// Returns whether an injected disk fault explains the exception: either an operation failed in this process, or the data was
    /// corrupted earlier. An I/O error in an earlier process does not count, because it leaves the disk no worse than a crash
    /// would.
    /// </summary>
    private static bool IsExplainedByDiskFault(SimulatedNode node, Exception exception) =>
        exception switch
        {
            DiskException => node.HasFailed,
            StorageCorruptedException => node.CorruptedParts.HasFlag(CorruptedParts.Log),
            Pages.CheckpointCorruptedException => node.CorruptedParts.HasFlag(CorruptedParts.Checkpoints),
            _ => false,
        };

    private string? CutClients(FaultEvent fault, SimulatedNode node)
    {
        bool breaks = (fault.Salt & 1) == 1;
        _history.Fault($"clients cannot reach node {node.Id} for {fault.DurationMs} ms{(breaks ? ", connections break" : "")}");
        node.IsCutFromClients = true;
        if (breaks)
            node.ClientBreaks++;
        Later(fault.DurationMs, () => node.IsCutFromClients = false);
        return null;
    }

    private string? CorruptState(FaultEvent fault, SimulatedNode node)
    {
        var shard = new ShardId((ushort)fault.Amount);
        if ((Budget.Rejects(node) ?? _cluster.CorruptedStates.Flip(node, shard)) is { } reason)
            return reason;
        _history.Fault($"node {node.Id}: a bit flips in its state of shard {shard}");
        Later(fault.DurationMs, () =>
            FaultTarget.LeaderOf(shard.Value).Resolve(_cluster)?.Node!.Parts.Replica.Post(new ForceCheckpointPosition(shard))
        );
        return null;
    }

    private void Crash(SimulatedNode node, CrashMode mode, FaultEvent fault, bool silently = false)
    {
        Budget.Observe();
        if (mode == CrashMode.PowerLoss && Budget.RejectsPowerLoss(node) is not null)
            mode = CrashMode.ProcessDeath;
        if (mode == CrashMode.PowerLoss)
            Budget.LosesPower(node);
        _stopping.Remove(node.Id);
        _armed.Remove(node.Id);
        node.Wake();
        _history.Fault($"node {node.Id} crashes: {mode}{(silently ? ", without notifying its peers" : "")}");
        _cluster.Crash(node, mode, new SplitMix64(fault.Salt), silently);
        if (IsHealed(node))
            Later(fault.DurationMs, () => Start(node));
    }

    private void Start(SimulatedNode node)
    {
        if (node.IsRunning)
            return;
        _history.Fault($"node {node.Id} starts");
        Startup.BeforeStart(node);
        try
        {
            _cluster.Start(node);
        }
        catch (Exception exception) when (exception is SimulatedCrashException or NodeStartException or DiskException)
        {
            StartFailed(node, exception);
            return;
        }

        // If the node started but has lost its hard state (term and vote), replace its data directory, as an operator would.
        if (Startup.CheckSuccess(node))
            Later(RetryMs, () => Replace(node));
    }

    private void StartFailed(SimulatedNode node, Exception exception)
    {
        FaultEvent? armed = _armed.GetValueOrDefault(node.Id);
        bool isLost = Startup.CheckFailure(node, exception, mayCrash: armed is not null);
        _history.Fault($"node {node.Id} does not start: {exception.Message}");
        if (exception.InnerException is UnsupportedVersionException)
            Upgrades.Unsupported(node);
        if (armed is not null && exception is SimulatedCrashException)
        {
            Crash(node, (armed.Salt & 1) == 0 ? CrashMode.PowerLoss : CrashMode.ProcessDeath, armed);
            return;
        }

        // Transient errors and a full disk go away, so the start is retried. A directory that is no longer usable is replaced.
        _cluster.Network.Leave(node.Id);
        node.Disk.Crash(CrashMode.ProcessDeath);
        if (!IsHealed(node))
            return;
        Later(RetryMs, () =>
        {
            // Retry the start, or replace the data directory if it is unusable. Skip the replacement if the node is running
            // again, because another attempt has already recovered it.
            if (!isLost)
                Start(node);
            else if (!node.IsRunning)
                Replace(node);
        });
    }

    /// <summary>
    /// Crashes a node, erases its disk and schedules its restart. Returns null on success, or the reason why the wipe is not
    /// allowed now.
    /// </summary>
    private string? Wipe(FaultEvent fault, SimulatedNode victim)
    {
        if (_stopping.ContainsKey(victim.Id))
            return "the node is stopping";
        if (Budget.Rejects(victim) is { } reason)
            return reason;
        _history.Fault($"node {victim.Id} is wiped");
        EraseDisk(victim);
        Later(fault.DurationMs, () => Start(victim));
        return null;
    }

    /// <summary>
    /// Replaces the data directory of a node whose corruption cannot be repaired. The node rejoins with an empty disk and a new
    /// incarnation (directory id), so its peers do not mistake it for its former self.
    /// </summary>
    private void Replace(SimulatedNode node)
    {
        _history.Fault($"node {node.Id} gets an empty directory");
        Budget.Observe();
        EraseDisk(node);
        Start(node);
    }

    private void EraseDisk(SimulatedNode node)
    {
        node.Wake();
        node.FailSalt = 1;
        _armed.Remove(node.Id);
        _stopping.Remove(node.Id);
        _cluster.Crash(node, CrashMode.PowerLoss);
        _cluster.Wipe(node);
        Budget.Wiped(node);
    }

    /// <summary>Marks nodes that have completed a requested shutdown as down. Returns true if there were any.</summary>
    public bool ReapStopped()
    {
        if (_stopping.Count == 0)
            return false;
        bool worked = false;
        foreach ((NodeId id, (Task stopped, long downMs)) in _stopping.ToList())
        {
            if (!stopped.IsCompleted)
                continue;
            Require.That(stopped.IsCompletedSuccessfully, $"node {id} must stop without an error: {stopped.Exception}");
            _stopping.Remove(id);
            SimulatedNode node = _cluster[id.Value];
            Budget.Observe();
            _cluster.ReleaseProcess(node);
            _history.Fault($"node {id} has stopped");
            if (IsHealed(node))
                Later(downMs, () => Start(node));
            worked = true;
        }

        return worked;
    }

    private long TimeOf(FaultEvent fault) => _startedAt + (fault.AtMs * 1000);

    private void Later(long ms, Action action) => _endings.Enqueue(action, (Now + (ms * 1000), _order++));
}
