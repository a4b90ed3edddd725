using RaftQueue.Harness;

namespace RaftQueue.Nemesis;

/// <summary>Injects the faults of a schedule, and heals each when its duration has passed.</summary>
internal sealed class FaultRunner(Cluster cluster)
{
    /// <summary>A signal reaches all threads of a process within this time.</summary>
    private const double SignalSeconds = 0.05;

    private readonly double _start = Clock.Now;
    private readonly List<InjectedFault> _injected = [];
    private readonly List<OpenFault> _open = [];
    private readonly List<Task> _restarts = [];

    /// <summary>The processes that <see cref="TargetRole.Worker"/> refers to.</summary>
    public IReadOnlyList<IManagedProcess> Workers { get; init; } = [];

    /// <summary>Replaces the set of directed links that are cut. Null if the schedule has no network faults.</summary>
    public Action<IReadOnlyList<(int From, int To)>>? CutLinks { get; init; }

    /// <summary>
    /// Delays the end of a fault that overlaps no other. The second argument is the time since which that is so.
    /// </summary>
    public Action<InjectedFault, double>? BeforeHealingSoleFault { get; init; }

    /// <summary>Runs the schedule and returns which fault hit which node, and when.</summary>
    /// <exception cref="IOException">A process exited unexpectedly, or did not exit after a signal.</exception>
    public FaultTimeline Run(Schedule schedule)
    {
        MachineStalls.Start();
        double started = Clock.Now;
        foreach (Fault fault in schedule.Faults)
        {
            // Time each fault from the actual start of the previous one, so that faults do not pile up on a busy machine.
            double at = started + (fault.AfterMs / 1000.0);
            HealUntil(at);
            Clock.Sleep(at - Clock.Now);
            Begin(fault);
            started = Clock.Now;
        }

        HealUntil(double.MaxValue);
        Task.WaitAll(_restarts);
        return new FaultTimeline(_injected);
    }

    /// <summary>Throws if a process has exited that no fault has ended.</summary>
    /// <exception cref="IOException">The message names the process's log and quotes its last line.</exception>
    public void RequireRunning()
    {
        if (cluster.All.Concat(Workers).FirstOrDefault(process => !process.IsRunning && !IsDown(process)) is { } exited)
            throw new IOException(
                $"A process exited unexpectedly. {exited.LogFile} ends: {File.ReadLines(exited.LogFile).LastOrDefault()}"
            );
    }

    private void Begin(Fault fault)
    {
        RequireRunning();
        ClusterNode leader = cluster.Leader(cluster.All.Where(node => !IsDown(node))) ?? cluster.All[0];
        IManagedProcess[] targets = [.. TargetsOf(fault, leader)];
        if (targets.Length == 0)
            return;
        int[] nodes = [.. targets.OfType<ClusterNode>().Select(node => node.Id)];
        var injected = new InjectedFault(fault, nodes, cluster.All.Count, Clock.Now) { HitLeader = nodes.Contains(leader.Id) };
        _injected.Add(injected);
        Console.Error.WriteLine($"{Clock.Now - _start, 5:0.0} s  {fault}");
        _open.Add(new OpenFault(injected, fault.HitsProcesses ? targets : [], Clock.Now + (fault.DurationMs / 1000.0)));
        if (fault.HitsProcesses)
            Signal(targets, fault.Kind);
        else
            ApplyCuts();
        injected.Injected = Clock.Now + SignalSeconds;
    }

    private IEnumerable<IManagedProcess> TargetsOf(Fault fault, ClusterNode leader)
    {
        // If the chosen node is already down, a fault of one process hits the next running node instead.
        IEnumerable<IManagedProcess> From(int id) =>
            cluster.All.Skip(id - 1).Concat(cluster.All).Where(node => !fault.HitsProcesses || !IsDown(node)).Take(1);
        return fault.Target.Role switch
        {
            TargetRole.Leader => From(leader.Id),
            TargetRole.Follower => From(leader.Id + 1),
            TargetRole.Node => From(fault.Target.Id),
            TargetRole.Followers => cluster.All.Where(node => node != leader && !IsDown(node)),
            TargetRole.Nodes => cluster.All.Where(node => !IsDown(node)),
            _ => Workers.Skip(fault.Target.Id - 1).Take(1).Where(worker => !IsDown(worker)),
        };
    }

    private static void Signal(IManagedProcess[] targets, FaultKind kind)
    {
        int signal = kind switch
        {
            FaultKind.Kill => Signals.Kill,
            FaultKind.Pause => Signals.Stop,
            _ => Signals.Terminate,
        };
        Array.ForEach(targets, target => target.Send(signal));
        if (kind == FaultKind.Kill)
            Array.ForEach(targets, target => target.WaitForExit());
    }

    private void HealUntil(double time)
    {
        while (_open.MinBy(open => open.End) is { } next && next.End <= time)
        {
            double since = Clock.Now;
            Clock.Sleep(next.End - since);
            if (_open.Count == 1)
                BeforeHealingSoleFault?.Invoke(next.Fault, since);
            Heal(next);
        }
    }

    private void Heal(OpenFault open)
    {
        InjectedFault fault = open.Fault;
        _open.Remove(open);
        fault.Healing = Clock.Now;
        if (fault.Fault.Kind == FaultKind.Pause)
        {
            Array.ForEach(open.Processes, process => process.Send(Signals.Continue));
            fault.End = Clock.Now;
            return;
        }

        foreach (IManagedProcess process in open.Processes)
        {
            // The signal itself ends a process that has only just started.
            if (process.WaitForExit() is not (0 or 128 + Signals.Terminate) and var code && fault.Fault.Kind == FaultKind.Stop)
                throw new IOException($"A process exited with code {code} when it was asked to stop; see {process.LogFile}.");
        }

        Array.ForEach(open.Processes, process => process.Start());
        ApplyCuts(); // also after a restart, because a restarted container has no firewall rules
        _restarts.Add(
            Task.Factory.StartNew(() => AwaitResponses(open), default, TaskCreationOptions.LongRunning, TaskScheduler.Default)
        );
    }

    /// <summary>
    /// Waits for a response rather than for readiness, which would excuse a cluster that is slow to elect a leader.
    /// </summary>
    private static void AwaitResponses(OpenFault open)
    {
        // The checkers report a node that never responds.
        _ = Clock.Until(() => open.Processes.OfType<ClusterNode>().All(node => node.TryGet("/healthz/live", out _)));
        open.Fault.End = Clock.Now;
    }

    private void ApplyCuts() =>
        CutLinks?.Invoke([
            .. _open
                .Select(open => open.Fault)
                .Where(open => !open.Fault.HitsProcesses)
                .SelectMany(open => open.Fault.CutLinks(open.Hit[0], cluster.All.Count))
                .Distinct(),
        ]);

    private bool IsDown(IManagedProcess process) => _open.Exists(open => open.Processes.Contains(process));

    private sealed record OpenFault(InjectedFault Fault, IManagedProcess[] Processes, double End);
}
