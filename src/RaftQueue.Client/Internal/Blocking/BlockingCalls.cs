namespace RaftQueue.Client;

/// <summary>
/// Runs the client's asynchronous methods to completion on the calling thread, so that they work while the thread pool is
/// exhausted. Within <see cref="Run{T}(Func{Task{T}})"/>, the client blocks instead of returning an incomplete task.
/// Retries and failover therefore have one implementation for both kinds of caller.
/// </summary>
internal static class BlockingCalls
{
    /// <summary>The longest time for which a wait that cannot be interrupted ignores a cancellation or its watch.</summary>
    private const long MaxSliceMs = NodeWatch.CheckIntervalMs;

    [ThreadStatic]
    private static Scope? s_current;

    /// <summary>Whether the current thread is inside a blocking call.</summary>
    public static bool IsActive => s_current is not null;

    public static T Run<T>(Func<Task<T>> call) => Run(call, new Scope(long.MaxValue, Timeout: null));

    /// <summary>Runs a call whose token is signaled after <paramref name="timeout"/>, without using a timer.</summary>
    public static T Run<T>(Func<CancellationToken, Task<T>> call, TimeSpan timeout)
    {
        using var source = new CancellationTokenSource();
        return Run(() => call(source.Token), new Scope(DeadlineAfter(timeout), source));
    }

    /// <summary>Returns the <see cref="Environment.TickCount64"/> at which a timeout elapses.</summary>
    public static long DeadlineAfter(TimeSpan timeout) =>
        timeout == Timeout.InfiniteTimeSpan ? long.MaxValue : Environment.TickCount64 + (long)timeout.TotalMilliseconds;

    /// <summary>Replaces <see cref="Task.Delay(TimeSpan, CancellationToken)"/> in code that a blocking call may run.</summary>
    public static Task DelayAsync(TimeSpan delay, CancellationToken cancellationToken)
    {
        if (!IsActive)
            return Task.Delay(delay, cancellationToken);
        TryWait(Sleep, DeadlineAfter(delay), cancellationToken);
        return cancellationToken.IsCancellationRequested ? Task.FromCanceled(cancellationToken) : Task.CompletedTask;

        bool Sleep(TimeSpan slice)
        {
            if (cancellationToken.CanBeCanceled)
                cancellationToken.WaitHandle.WaitOne(slice);
            else
                Thread.Sleep(slice);
            return false;
        }
    }

    /// <summary>
    /// Calls <paramref name="wait"/> with the time for which it may block, until it returns true. Returns false if the deadline
    /// passes or the token is signaled first.
    /// </summary>
    public static bool TryWait(Func<TimeSpan, bool> wait, long deadline, CancellationToken cancellationToken)
    {
        while (true)
        {
            long now = Environment.TickCount64;
            long sliceMs = Math.Min(deadline - now, MaxSliceMs);
            if (s_current is { Timeout: { } timeout } scope)
            {
                if (now >= scope.Deadline)
                    timeout.Cancel();
                else
                    sliceMs = Math.Min(sliceMs, scope.Deadline - now);
            }

            if (sliceMs <= 0 || cancellationToken.IsCancellationRequested)
                return false;
            if (wait(TimeSpan.FromMilliseconds(sliceMs)))
                return true;
        }
    }

    /// <summary>
    /// Middleware or an HTTP handler may still await something. Its continuation must not be sent to the caller's
    /// synchronization context or task scheduler, which is blocked.
    /// </summary>
    private static T Run<T>(Func<Task<T>> call, Scope scope)
    {
        (Scope? outer, SynchronizationContext? context) = (s_current, SynchronizationContext.Current);
        s_current = scope;
        SynchronizationContext.SetSynchronizationContext(null);
        try
        {
            var start = new Task<Task<T>>(call);
            start.RunSynchronously(TaskScheduler.Default);
            return start.GetAwaiter().GetResult().GetAwaiter().GetResult();
        }
        finally
        {
            s_current = outer;
            SynchronizationContext.SetSynchronizationContext(context);
        }
    }

    private sealed record Scope(long Deadline, CancellationTokenSource? Timeout);
}
