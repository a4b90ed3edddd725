using RaftQueue.Harness;

namespace RaftQueue.Nemesis;

/// <summary>When the faults of a run left the cluster without a majority. Times are those of <see cref="Clock"/>.</summary>
internal sealed class FaultTimeline(IReadOnlyList<InjectedFault> faults)
{
    /// <summary>The faults in the order in which they started.</summary>
    public IReadOnlyList<InjectedFault> Faults => faults;

    /// <summary>Returns whether there may have been no majority at any time in the interval.</summary>
    public bool MayLackMajority(double start, double end) => Periods(start, end).Any(period => !period.HasMajority);

    /// <summary>
    /// Returns whether so many nodes were dead or frozen for the whole interval that the rest were no majority.
    /// </summary>
    public bool LacksMajority(double start, double end) =>
        !LeaveMajority(
            faults.Where(fault =>
                fault.Fault.Kind is FaultKind.Kill or FaultKind.Pause && fault.Injected < start && fault.Healing > end
            )
        );

    /// <summary>Returns the seconds of the interval in which a majority was available and the machine did not stall.</summary>
    public double AvailableSeconds(double start, double end) =>
        Periods(start, end)
            .Where(period => period.HasMajority)
            .Sum(period => MachineStalls.RunningSeconds(period.Start, period.End));

    private IEnumerable<(double Start, double End, bool HasMajority)> Periods(double start, double end)
    {
        IEnumerable<double> changes = faults.SelectMany(fault => new[] { fault.Start, fault.End });
        double[] times = [start, .. changes.Where(time => time > start && time < end).Order(), end];
        return times.Zip(times[1..], (from, to) =>
            (from, to, LeaveMajority(faults.Where(fault => fault.Start <= from && fault.End > from)))
        );
    }

    private bool LeaveMajority(IEnumerable<InjectedFault> active) =>
        faults.Count == 0 || 2 * active.SelectMany(fault => fault.UnavailableNodes).Distinct().Count() < faults[0].Nodes;
}
