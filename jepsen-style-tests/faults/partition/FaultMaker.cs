using System.Diagnostics;
using RaftQueue.Harness;

namespace RaftQueue.Partition;

/// <summary>Injects the faults of a schedule, and heals each when its duration has passed.</summary>
internal sealed class FaultMaker(Cluster cluster, Network network, SharedHistory calls)
{
    private readonly long _start = Stopwatch.GetTimestamp();
    private readonly List<MadeFault> _made = [];
    private readonly List<(MadeFault Fault, double EndMs)> _open = [];

    /// <summary>Runs the schedule and returns which fault hit which node, and when.</summary>
    public IReadOnlyList<MadeFault> Make(Schedule schedule)
    {
        double begunMs = NowMs();
        foreach (Fault fault in schedule.Faults)
        {
            // Time each fault from the actual start of the previous one, so that faults do not pile up on a busy machine.
            double atMs = begunMs + fault.AfterMs;
            MendUntil(atMs);
            SleepUntil(atMs);
            Begin(fault);
            begunMs = NowMs();
        }

        MendUntil(double.MaxValue);
        return _made;
    }

    private void Begin(Fault fault)
    {
        ClusterNode wanted = fault.Node is { } id ? cluster.All[id - 1] : cluster.Leader(cluster.All.Where(node => !IsDown(node))) ?? cluster.All[0];
        bool isOfProcess = fault.Kind is FaultKind.Kill or FaultKind.Pause;
        // If the node is already down, stop the next one instead.
        ClusterNode? target = cluster.All.Skip(wanted.Id - 1).Concat(cluster.All).FirstOrDefault(node => !isOfProcess || !IsDown(node));
        if (target is null) return;
        var made = new MadeFault(fault, target.Id, cluster.All.Count, calls.NowNs());
        _made.Add(made);
        _open.Add((made, NowMs() + fault.DurationMs));
        if (fault.Kind == FaultKind.Pause) target.Send(Signals.Stop);
        else if (fault.Kind == FaultKind.Kill) Kill(target);
        else CutWays();
    }

    private void MendUntil(double ms)
    {
        while (_open.Count > 0 && _open.MinBy(open => open.EndMs) is var next && next.EndMs <= ms)
        {
            SleepUntil(next.EndMs);
            _open.Remove(next);
            ClusterNode node = cluster.All[next.Fault.Node - 1];
            if (next.Fault.Fault.Kind == FaultKind.Pause) node.Send(Signals.Continue);
            else if (next.Fault.Fault.Kind == FaultKind.Kill) node.Start();
            if (next.Fault.Fault.Kind != FaultKind.Pause) CutWays(); // a restarted container has no firewall rules
            next.Fault.EndNs = calls.NowNs();
        }
    }

    private static void Kill(ClusterNode node)
    {
        node.Send(Signals.Kill);
        node.WaitForEnd();
    }

    private void CutWays() => network.Cut([.. _open.SelectMany(open => open.Fault.Fault.Ways(open.Fault.Node, cluster.All.Count)).Distinct()]);

    private bool IsDown(ClusterNode node) =>
        _open.Exists(open => open.Fault.Node == node.Id && open.Fault.Fault.Kind is FaultKind.Kill or FaultKind.Pause);

    private double NowMs() => Stopwatch.GetElapsedTime(_start).TotalMilliseconds;

    private void SleepUntil(double ms) => Thread.Sleep((int)Math.Max(0, ms - NowMs()));
}
