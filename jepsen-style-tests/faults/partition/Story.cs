using RaftQueue.Checkers;

namespace RaftQueue.Partition;

/// <summary>A run as people want to see it. Times are seconds since the first call.</summary>
internal sealed class Story
{
    private readonly long _startNs;

    /// <param name="calls">All calls, the terms of their entries known.</param>
    /// <param name="faults">In the order in which they began.</param>
    /// <param name="promises">The verdicts.</param>
    /// <param name="again">The command that makes the same faults again.</param>
    public Story(IReadOnlyList<Operation> calls, IReadOnlyList<MadeFault> faults, IReadOnlyList<Promise> promises, string again)
    {
        (Promises, Again) = (promises, again);
        _startNs = calls[0].InvokedNs;
        Jobs = calls.Count(call => call is { Kind: OperationKind.Enqueue, IsOk: true, Replayed: false } && call.Jobs[0].Created);
        Writes = [.. calls
            .Where(call => call.Kind is OperationKind.Enqueue or OperationKind.Ack && call.Type == "ok" && !call.Replayed)
            .Select(call => new Write(call.Kind == OperationKind.Enqueue, Seconds(call.InvokedNs), Seconds(call.ReturnedNs)))
            .OrderBy(write => write.Answered)];
        (Calls, Unanswered) = (calls.Count, calls.Count(call => call.Type == "info"));
        // A new leader shows itself by the first answer of its term.
        NewLeaders = [.. calls
            .Where(call => call is { Term: > 0, Replayed: false } && call.ReturnedNs != long.MaxValue)
            .GroupBy(call => call.Term).OrderBy(term => term.Key).Skip(1).Select(term => Seconds(term.Min(call => call.ReturnedNs)))];
        Faults = [.. faults.Select(fault =>
            new Happened(fault, Seconds(fault.StartNs), Seconds(fault.EndNs), LongestWaitMs(Seconds(fault.StartNs), Seconds(fault.EndNs)), IsMajorityOut(faults, fault)))];
    }

    public IReadOnlyList<Promise> Promises { get; }

    public string Again { get; }

    /// <summary>All that there were, also those of which only the log tells because the answer did not arrive.</summary>
    public int Jobs { get; }

    public int Calls { get; }

    /// <summary>Calls that got no answer, or one that says that the outcome is open.</summary>
    public int Unanswered { get; }

    /// <summary>Confirmed enqueues and acks, by when they were answered.</summary>
    public IReadOnlyList<Write> Writes { get; }

    public IReadOnlyList<double> NewLeaders { get; }

    public IReadOnlyList<Happened> Faults { get; }

    /// <summary>Ten lines: what was done, how long clients waited, and a line for each promise.</summary>
    public IEnumerable<string> Summary()
    {
        yield return $"{Jobs:N0} jobs; {Faults.Count} faults; the leader changed {NewLeaders.Count} times";
        yield return "nothing was confirmed for, by fault: " + string.Join("; ", Faults.GroupBy(fault => fault.Made.Fault.Kind).OrderBy(kind => kind.Key).Select(Waits));
        foreach (Promise promise in Promises) yield return $"{(promise.Finding is null ? "ok    " : "FAILED")}  {promise.Text}";
    }

    private static string Waits(IGrouping<FaultKind, Happened> kind)
    {
        List<double> waits = [.. kind.Select(fault => fault.WaitMs).Order()];
        return $"{Options.NameOf(kind.Key)} {waits[(waits.Count - 1) / 2]:0} ms, at most {waits[^1]:0} ms";
    }

    /// <summary>Between two answers that confirm something, anywhere, of which the second came after the begin and the first before the end.</summary>
    private double LongestWaitMs(double start, double end)
    {
        double longest = 0;
        double last = start;
        foreach (double answered in Writes.Select(write => write.Answered).Where(answered => answered > start))
        {
            longest = Math.Max(longest, answered - last);
            last = answered;
            if (answered > end) break;
        }

        return 1000 * longest;
    }

    /// <summary>Whether so many machines were out at one moment of a fault that the others were no majority.</summary>
    private static bool IsMajorityOut(IReadOnlyList<MadeFault> faults, MadeFault fault) =>
        faults.Where(other => other.StartNs >= fault.StartNs && other.StartNs < fault.EndNs).Any(last =>
            2 * faults.Where(other => other.StartNs <= last.StartNs && other.EndNs > last.StartNs).SelectMany(other => other.Out).Distinct().Count() >= fault.Nodes);

    private double Seconds(long ns) => (ns - _startNs) / 1e9;

    internal readonly record struct Write(bool IsEnqueue, double Sent, double Answered);

    /// <param name="Made">The fault.</param>
    /// <param name="Start">When it began.</param>
    /// <param name="End">When it was mended.</param>
    /// <param name="WaitMs">The longest time without a confirmed call, from its begin on.</param>
    /// <param name="IsMajorityOut">Work had to wait then.</param>
    internal readonly record struct Happened(MadeFault Made, double Start, double End, double WaitMs, bool IsMajorityOut);
}
