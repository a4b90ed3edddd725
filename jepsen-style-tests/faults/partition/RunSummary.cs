using RaftQueue.Checkers;
using RaftQueue.Harness;

namespace RaftQueue.Partition;

/// <summary>A human-readable summary of a run. Times are in seconds since the first call.</summary>
internal sealed class RunSummary
{
    private readonly long _startNs;
    private readonly bool _hasTerms; // false if every node has truncated its log, which is the source of the terms

    /// <summary>Summarizes a finished run.</summary>
    /// <param name="calls">All calls, with the terms of their entries.</param>
    /// <param name="faults">The faults in the order in which they started.</param>
    public RunSummary(
        IReadOnlyList<Operation> calls,
        IReadOnlyList<InjectedFault> faults,
        IReadOnlyList<Guarantee> guarantees,
        string replayCommand
    )
    {
        (Guarantees, ReplayCommand) = (guarantees, replayCommand);
        _startNs = calls[0].InvokedNs;
        _hasTerms = calls.Any(call => call.Term > 0);
        Jobs = calls.Count(call => call is { Kind: OperationKind.Enqueue, IsOk: true, Replayed: false } && call.Jobs[0].Created);
        // Flow calls would distort the times: they include retries, and other shards keep confirming while shard 0 has no leader.
        List<Operation> plain = [.. calls.Where(call => !FlowQueues.Includes(call))];
        Writes =
        [
            .. plain
                .Where(call => call.Kind is OperationKind.Enqueue or OperationKind.Ack && call.Type == "ok" && !call.Replayed)
                .Select(call => new Write(call.Kind == OperationKind.Enqueue, Seconds(call.InvokedNs), Seconds(call.ReturnedNs)))
                .OrderBy(write => write.Received),
        ];
        (Calls, Unanswered) = (calls.Count, calls.Count(call => call.Type == "info"));
        // The time at which each new leader took over is approximated by the first client response in its term.
        NewLeaders =
        [
            .. plain
                .Where(call => call is { Term: > 0, Replayed: false } && call.ReturnedNs != long.MaxValue)
                .GroupBy(call => call.Term)
                .OrderBy(term => term.Key)
                .Skip(1)
                .Select(term => Seconds(term.Min(call => call.ReturnedNs))),
        ];
        Faults =
        [
            .. faults.Select(fault => new FaultImpact(
                fault,
                Seconds(fault.StartNs),
                Seconds(fault.EndNs),
                LongestWaitMs(Seconds(fault.StartNs), Seconds(fault.EndNs)),
                LostMajority(faults, fault)
            )),
        ];
    }

    public IReadOnlyList<Guarantee> Guarantees { get; }

    public string ReplayCommand { get; }

    /// <summary>The number of jobs created, including those known only from the log because the response was lost.</summary>
    public int Jobs { get; }

    public int Calls { get; }

    /// <summary>The number of calls with no response or an unknown outcome.</summary>
    public int Unanswered { get; }

    /// <summary>Confirmed enqueues and acks, ordered by response time.</summary>
    public IReadOnlyList<Write> Writes { get; }

    public IReadOnlyList<double> NewLeaders { get; }

    public IReadOnlyList<FaultImpact> Faults { get; }

    /// <summary>Returns the totals, how long clients waited, and one line per guarantee.</summary>
    public IEnumerable<string> Summary()
    {
        string leaders = _hasTerms ? $"the leader changed {NewLeaders.Count} times" : "leader changes were not recorded";
        yield return $"{Jobs:N0} jobs; {Faults.Count} faults; {leaders}";
        yield return "time without a confirmation, by fault: "
            + string.Join("; ", Faults.GroupBy(fault => fault.Injected.Fault.Kind).OrderBy(kind => kind.Key).Select(Waits));
        foreach (Guarantee guarantee in Guarantees)
            yield return $"{(guarantee.Finding is null ? "ok    " : "FAILED")}  {guarantee.Text}";
    }

    private static string Waits(IGrouping<FaultKind, FaultImpact> kind)
    {
        List<double> waits = [.. kind.Select(fault => fault.WaitMs).Order()];
        return $"{Options.NameOf(kind.Key)} {waits[(waits.Count - 1) / 2]:0} ms, at most {waits[^1]:0} ms";
    }

    /// <summary>
    /// Returns the longest time in ms during which no node confirmed a write, measured from <c>start</c> to the first
    /// confirmation after <c>end</c>.
    /// </summary>
    private double LongestWaitMs(double start, double end)
    {
        double longest = 0;
        double last = start;
        foreach (double received in Writes.Select(write => write.Received).Where(received => received > start))
        {
            longest = Math.Max(longest, received - last);
            last = received;
            if (received > end)
                break;
        }

        return 1000 * longest;
    }

    /// <summary>
    /// Returns whether at any time during the fault so many machines were unavailable that the rest were not a majority.
    /// </summary>
    private static bool LostMajority(IReadOnlyList<InjectedFault> faults, InjectedFault fault) =>
        faults
            .Where(other => other.StartNs >= fault.StartNs && other.StartNs < fault.EndNs)
            .Any(last =>
                2
                    * faults
                        .Where(other => other.StartNs <= last.StartNs && other.EndNs > last.StartNs)
                        .SelectMany(other => other.UnavailableNodes)
                        .Distinct()
                        .Count()
                >= fault.Nodes
            );

    private double Seconds(long ns) => (ns - _startNs) / 1e9;

    internal readonly record struct Write(bool IsEnqueue, double Sent, double Received);

    /// <summary>How one fault affected clients. Times are in seconds since the first call.</summary>
    /// <param name="WaitMs">The longest time without a confirmed call after the fault started.</param>
    /// <param name="LostMajority">Whether no majority was available, so that work had to wait.</param>
    internal readonly record struct FaultImpact(
        InjectedFault Injected,
        double Start,
        double End,
        double WaitMs,
        bool LostMajority
    );
}
