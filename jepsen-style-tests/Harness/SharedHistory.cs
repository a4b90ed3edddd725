using System.Diagnostics;
using RaftQueue.Checkers;
using RaftQueue.Jobs;

namespace RaftQueue.Harness;

/// <summary>
/// The calls of all clients in a single order, with distinct timestamps from one monotonic clock. This type is thread-safe.
/// </summary>
internal sealed class SharedHistory
{
    private readonly Lock _gate = new();
    private readonly History _history = new(
        static () => (long)(Stopwatch.GetTimestamp() * (1_000_000.0 / Stopwatch.Frequency)),
        static _ => { }
    );

    private JobId? _changed;

    /// <summary>The job affected by the last applied write outside the flow queues, or null if there has been none.</summary>
    public JobId? LastChangedJob
    {
        get
        {
            lock (_gate)
                return _changed;
        }
    }

    /// <summary>
    /// Records a call that is about to be sent. <paramref name="create"/> receives the call's id and invocation time.
    /// </summary>
    public Operation Begin(Func<int, long, Operation> create)
    {
        lock (_gate)
        {
            Operation call = create(_history.NextId, _history.NextNs());
            _history.Add(call);
            return call;
        }
    }

    /// <summary>Records that a call has returned or timed out. Its outcome must already be set.</summary>
    public void Ended(Operation call)
    {
        lock (_gate)
        {
            _history.Returned(call);
            if (call is { Kind: OperationKind.Read } or not { End: OperationEnd.Applied } || FlowQueues.Includes(call))
                return;
            _changed = call.Job ?? (call.Jobs is [{ } asked, ..] ? asked.Job : null) ?? _changed;
        }
    }

    public long NowNs()
    {
        lock (_gate)
            return _history.NextNs();
    }

    /// <summary>Returns a snapshot of all calls so far.</summary>
    public IReadOnlyList<Operation> Calls()
    {
        lock (_gate)
            return [.. _history.Operations];
    }
}
