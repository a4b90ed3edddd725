namespace RaftQueue.Nemesis;

/// <summary>How one fault affected clients.</summary>
/// <param name="Injected">The fault.</param>
/// <param name="WaitStart">When the longest wait for a confirmation began, as a time of <see cref="Harness.Clock"/>.</param>
/// <param name="WaitEnd">When that wait ended.</param>
/// <param name="LostMajority">Whether no majority was available for a part of the fault or of the wait.</param>
internal readonly record struct FaultImpact(InjectedFault Injected, double WaitStart, double WaitEnd, bool LostMajority)
{
    public double WaitSeconds => WaitEnd - WaitStart;

    /// <summary>Returns the impact of the longest of the waits that overlap the fault.</summary>
    public static FaultImpact Of(InjectedFault fault, FaultTimeline timeline, IEnumerable<(double Start, double End)> waits)
    {
        (double start, double end) = waits
            .Where(wait => wait.End > fault.Start && wait.Start < fault.End)
            .Select(wait => (Start: Math.Max(wait.Start, fault.Start), wait.End))
            .DefaultIfEmpty((Start: fault.Start, End: fault.Start))
            .MaxBy(wait => wait.End - wait.Start);
        return new FaultImpact(fault, start, end, timeline.MayLackMajority(fault.Start, Math.Max(fault.End, end)));
    }
}
