using RaftQueue.Harness;
using RaftQueue.Nemesis;

namespace RaftQueue.Failover;

/// <summary>The checkers that compare calls with the faults. <see cref="Promise"/> describes their results.</summary>
internal static class ClusterCheckers
{
    /// <summary>The longest pause of a client between two attempts.</summary>
    private const double MaxBackoffSeconds = 1;

    /// <summary>The longest wait that one fault may cause.</summary>
    public const double MaxWaitSeconds = Outages.MaxSeconds + MaxBackoffSeconds + Outages.SilentNodeSeconds;

    /// <summary>Examines the writes that began while the running nodes were no majority.</summary>
    public static IEnumerable<string?> WritesNeedAMajority(Observations seen) =>
        from call in seen.Callers.Calls
        where call.Operation != "get" && seen.Faults.MayLackMajority(call.Sent, call.Received)
        select seen.Faults.LacksMajority(call.Sent, call.Received)
            ? $"A call of '{call.Operation}' was sent and confirmed while a majority of the nodes was dead or frozen."
            : null;

    /// <summary>
    /// Counts the time for which a call waited although a majority was available. A call can meet several faults, each of which
    /// may cost an election and, for a frozen node, the client's wait for that node.
    /// </summary>
    public static IEnumerable<string?> InterruptionsAreShort(Observations seen)
    {
        var ofLeaders = new List<double>();
        foreach (FaultImpact impact in ImpactsOf(seen).Where(impact => impact.Injected.Hit.Count > 0))
        {
            InjectedFault[] met =
            [
                .. seen.Faults.Faults.Where(fault =>
                    fault.Hit.Count > 0 && fault.Start < impact.WaitEnd && fault.End >= impact.WaitStart
                ),
            ];
            double available = seen.Faults.AvailableSeconds(impact.WaitStart, impact.WaitEnd);
            double waited = available - (Outages.SilentNodeSeconds * met.Count(fault => fault.Fault.Kind == FaultKind.Pause));
            // A leader that stops needs no election timeout, and the wait for a frozen one hides the election.
            if (met is [{ HitLeader: true, Fault.Kind: FaultKind.Kill }] && !impact.LostMajority)
                ofLeaders.Add(waited);
            yield return waited > (Outages.MaxSeconds + MaxBackoffSeconds) * Math.Max(1, met.Length)
                ? $"A call waited for {available:0.0} s although a majority was available: {impact.Injected}."
                : null;
        }

        if (Outages.CheckMedian(ofLeaders) is { } violation)
            yield return violation;
    }

    /// <summary>Returns the longest wait of a call during each fault.</summary>
    public static IEnumerable<FaultImpact> ImpactsOf(Observations seen) =>
        seen.Faults.Faults.Select(fault =>
            FaultImpact.Of(fault, seen.Faults, seen.Callers.Calls.Select(call => (call.Sent, call.Received)))
        );
}
