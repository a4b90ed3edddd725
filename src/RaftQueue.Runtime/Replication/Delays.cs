namespace RaftQueue.Runtime;

/// <summary>
/// Replaces <c>Task.Delay</c> in the runtime. Delays follow the node's clock and are completed by a periodic check on the replica
/// loop, so they also work in the simulator's virtual time. Thread-safe.
/// </summary>
internal sealed class Delays(NodeShared node)
{
    private readonly Lock _gate = new();
    private readonly PriorityQueue<TaskCompletionSource, long> _waiting = new();
    private bool _isAbandoned;

    /// <summary>
    /// Completes at the replica loop's first periodic check after <paramref name="durationMs"/> has elapsed, or is canceled when
    /// the node stops.
    /// </summary>
    public Task WaitAsync(long durationMs, CancellationToken cancellationToken)
    {
        var done = new TaskCompletionSource(node.CompletionOptions);
        lock (_gate)
        {
            if (_isAbandoned)
                done.SetCanceled(CancellationToken.None);
            else
                _waiting.Enqueue(done, node.Clock.MonotonicMicroseconds + (durationMs * 1000));
        }

        return done.Task.WaitAsync(cancellationToken);
    }

    public void Sweep(long nowMicroseconds)
    {
        while (TakeDue(nowMicroseconds) is { } done)
            done.SetResult();
    }

    public void Abandon()
    {
        lock (_gate)
            _isAbandoned = true;
        while (TakeDue(long.MaxValue) is { } done)
            done.SetCanceled(CancellationToken.None);
    }

    private TaskCompletionSource? TakeDue(long nowMicroseconds)
    {
        lock (_gate)
            return _waiting.TryPeek(out _, out long at) && at <= nowMicroseconds ? _waiting.Dequeue() : null;
    }
}
