using RaftQueue.Checkers;
using RaftQueue.Harness;
using RaftQueue.Nemesis;

namespace RaftQueue.Partition;

/// <summary>Keeps a fault that leaves a majority in effect until that majority has served clients in every shard.</summary>
internal sealed class MajorityCheck(SharedHistory calls, Verdict verdict)
{
    // Shorter faults end on time, so that some still heal during an election.
    private const int MinCheckedDurationMs = 2_000;
    private const int MinEnqueues = 10;

    /// <summary>Each of the three flow clients may first have to time out at a node without a majority.</summary>
    private static readonly double MaxSeconds = Outages.MaxSeconds + (3 * HistoryClient.RequestTimeout.TotalSeconds);

    /// <summary>Waits for service, or records a failure.</summary>
    /// <param name="fault">The only fault that is in effect.</param>
    /// <param name="since">The time of <see cref="Clock"/> after which the calls must have begun.</param>
    public void AwaitService(InjectedFault fault, double since)
    {
        if (fault.Fault.DurationMs >= MinCheckedDurationMs && fault.Hit.Count == 1 && verdict.Failed == 0)
            verdict.Check($"P11: the majority is unavailable: {fault}", Clock.Until(() => HasServedSince(since), MaxSeconds));
    }

    /// <summary>The plain clients use only shard 0, so each of the flow queues must finish a job too.</summary>
    private bool HasServedSince(double time)
    {
        Operation[] served =
        [
            .. calls.Calls().Where(call => call is { IsOk: true, Replayed: false } && call.InvokedNs > time * 1e9),
        ];
        return served.Count(call => call.Kind == OperationKind.Enqueue) >= MinEnqueues
            && FlowQueues.Names.All(queue =>
                served.Any(call => call is { Kind: OperationKind.Ack, TokenAccepted: true } && call.Queue == queue)
            );
    }
}
