using System.Diagnostics;
using RaftQueue.Checkers;
using RaftQueue.Harness;

namespace RaftQueue.Partition;

/// <summary>Injects the faults of a schedule, and heals each when its duration has passed.</summary>
internal sealed class FaultRunner(Cluster cluster, Network network, SharedHistory calls, Verdict verdict)
{
    // Shorter faults end on time, so that some still heal during an election.
    private const int MinCheckedDurationMs = 2_000;
    private const int MinEnqueues = 10;

    private readonly long _start = Stopwatch.GetTimestamp();
    private readonly List<InjectedFault> _injected = [];
    private readonly List<(InjectedFault Fault, double EndMs)> _open = [];

    /// <summary>Runs the schedule and returns which fault hit which node, and when.</summary>
    public IReadOnlyList<InjectedFault> Run(Schedule schedule)
    {
        double startedMs = NowMs();
        foreach (Fault fault in schedule.Faults)
        {
            // Time each fault from the actual start of the previous one, so that faults do not pile up on a busy machine.
            double atMs = startedMs + fault.AfterMs;
            HealUntil(atMs);
            SleepUntil(atMs);
            Begin(fault);
            startedMs = NowMs();
        }

        HealUntil(double.MaxValue);
        return _injected;
    }

    private void Begin(Fault fault)
    {
        ClusterNode wanted = fault.Node is { } id
            ? cluster.All[id - 1]
            : cluster.Leader(cluster.All.Where(node => !IsDown(node))) ?? cluster.All[0];
        bool isProcessFault = fault.Kind is FaultKind.Kill or FaultKind.Pause;
        // If the chosen node is already killed or paused, apply a kill or pause to the next running node instead.
        ClusterNode? target = cluster
            .All.Skip(wanted.Id - 1)
            .Concat(cluster.All)
            .FirstOrDefault(node => !isProcessFault || !IsDown(node));
        if (target is null)
            return;
        var injected = new InjectedFault(fault, target.Id, cluster.All.Count, calls.NowNs());
        _injected.Add(injected);
        Console.Error.WriteLine($"{NowMs() / 1000, 5:0.0} s  {fault}");
        _open.Add((injected, NowMs() + fault.DurationMs));
        if (fault.Kind == FaultKind.Pause)
            target.Send(Signals.Stop);
        else if (fault.Kind == FaultKind.Kill)
            Kill(target);
        else
            ApplyCuts();
    }

    private void HealUntil(double ms)
    {
        while (_open.Count > 0 && _open.MinBy(open => open.EndMs) is var next && next.EndMs <= ms)
        {
            long sinceNs = calls.NowNs();
            SleepUntil(next.EndMs);
            // A single fault always leaves a majority, so it lasts until that majority has served clients.
            if (_open.Count == 1 && next.Fault.Fault.DurationMs >= MinCheckedDurationMs && verdict.Failed == 0)
                verdict.Check($"P11: the majority is unavailable: {next.Fault}", Clock.Until(() => HasServedSince(sinceNs)));
            _open.Remove(next);
            ClusterNode node = cluster.All[next.Fault.Node - 1];
            if (next.Fault.Fault.Kind == FaultKind.Pause)
                node.Send(Signals.Continue);
            else if (next.Fault.Fault.Kind == FaultKind.Kill)
                node.Start();
            if (next.Fault.Fault.Kind != FaultKind.Pause)
                ApplyCuts(); // a restarted container has no firewall rules
            next.Fault.EndNs = calls.NowNs();
        }
    }

    /// <summary>The plain clients use only shard 0, so each of the flow queues must finish a job too.</summary>
    private bool HasServedSince(long ns)
    {
        Operation[] served = [.. calls.Calls().Where(call => call is { IsOk: true, Replayed: false } && call.InvokedNs > ns)];
        return served.Count(call => call.Kind == OperationKind.Enqueue) >= MinEnqueues
            && FlowQueues.Names.All(queue =>
                served.Any(call => call is { Kind: OperationKind.Ack, TokenAccepted: true } && call.Queue == queue)
            );
    }

    private static void Kill(ClusterNode node)
    {
        node.Send(Signals.Kill);
        node.WaitForExit();
    }

    private void ApplyCuts() =>
        network.Cut([.. _open.SelectMany(open => open.Fault.Fault.CutLinks(open.Fault.Node, cluster.All.Count)).Distinct()]);

    private bool IsDown(ClusterNode node) =>
        _open.Exists(open => open.Fault.Node == node.Id && open.Fault.Fault.Kind is FaultKind.Kill or FaultKind.Pause);

    private double NowMs() => Stopwatch.GetElapsedTime(_start).TotalMilliseconds;

    private void SleepUntil(double ms) => Thread.Sleep((int)Math.Max(0, ms - NowMs()));
}
