namespace RaftQueue.Client;

/// <summary>
/// Extends the leases that a worker holds in one queue. The keeper has its own thread and makes only blocking calls, so handlers
/// that exhaust the thread pool cannot delay it. Each queue has its own keeper, so that a shard without a leader does not delay
/// the leases of other shards. Thread-safe.
/// </summary>
internal sealed class LeaseKeeper(RaftQueueClient client) : IDisposable
{
    /// <summary>How long the thread waits for a new lease before it ends.</summary>
    private const int IdleMs = 5000;

    /// <summary>
    /// The minimum timeout of a request to extend leases. A node that has no leader takes a few seconds to respond, and the
    /// timeout must be long enough to receive that response, which shows that the node is alive.
    /// </summary>
    private const double MinCallTimeoutMs = 5000;

    private readonly GrowingTimeout _callTimeout = new(TimeSpan.FromMilliseconds(MinCallTimeoutMs), TimeSpan.FromSeconds(60));

    // Also the monitor that guards the other fields.
    private readonly HashSet<JobRun> _runs = [];
    private bool _hasThread;
    private bool _isDisposed;
    private long _wakeAt;

    public void Add(JobRun run)
    {
        lock (_runs)
        {
            _runs.Add(run);
            if (!_hasThread)
                new Thread(Run) { IsBackground = true, Name = "RaftQueue keeper" }.UnsafeStart();
            else if (run.CheckAt < _wakeAt)
                Monitor.Pulse(_runs);
            _hasThread = true;
        }
    }

    public void Remove(JobRun run)
    {
        lock (_runs)
            _runs.Remove(run);
    }

    public void Dispose()
    {
        lock (_runs)
        {
            _isDisposed = true;
            Monitor.Pulse(_runs);
        }
    }

    /// <summary>
    /// Returns the timeout of a request that extends these jobs' leases. Its growth does not delay the cancellation of a handler
    /// whose lease is abandoned.
    /// </summary>
    public TimeSpan CallTimeoutOf(JobRun[] runs)
    {
        double minMs = Math.Max(MinCallTimeoutMs, runs.Min(run => run.IntervalMs));
        double grownMs = Math.Min(_callTimeout.Current.TotalMilliseconds, runs.Min(run => run.UntilAbandonedMs));
        return TimeSpan.FromMilliseconds(Math.Max(minMs, grownMs));
    }

    private void Run()
    {
        while (WaitUntilDue() is { } due)
        {
            var round = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            try
            {
                Extend[] extends = [.. due.Select(run => run.BeginExtension(round.Task))];
                for (int start = 0, count; start < due.Length; start += count)
                {
                    count = client.Leases.Extensions.CountThatFit(extends.Skip(start));
                    Send(due[start..(start + count)], extends[start..(start + count)]);
                }
            }
            catch (Exception exception)
            {
                // The client was disposed, or a callback threw. The worker fails with the exception, instead of the process.
                foreach (JobRun run in due)
                    run.Fail(exception);
            }
            finally
            {
                round.SetResult();
            }
        }
    }

    /// <summary>Returns the jobs that need an extension, or null if the thread should end.</summary>
    private JobRun[]? WaitUntilDue()
    {
        lock (_runs)
        {
            for (bool wasIdle = false; !_isDisposed && !(wasIdle && _runs.Count == 0); )
            {
                long now = Environment.TickCount64;
                JobRun[] due = [.. _runs.Where(run => run.NeedsExtension(now))];
                if (due.Length > 0)
                    return due;
                wasIdle = _runs.Count == 0;
                _wakeAt = _runs.Select(run => run.CheckAt).Append(now + IdleMs).Min();
                wasIdle &= !Monitor.Wait(_runs, (int)Math.Max(0, _wakeAt - now));
            }

            _hasThread = false;
            return null;
        }
    }

    /// <summary>Sends one request, and splits it if its content is rejected, so that only one job is affected.</summary>
    private void Send(JobRun[] runs, Extend[] extends)
    {
        long sentAt = Environment.TickCount64;
        try
        {
            IReadOnlyList<LeaseResult> results = BlockingCalls.Run(
                timeout => client.Leases.Extensions.SendAsync(extends, canBeSplit: runs.Length > 1, timeout),
                CallTimeoutOf(runs)
            );
            _callTimeout.Record(TimeSpan.FromMilliseconds(Environment.TickCount64 - sentAt));
            foreach ((JobRun run, Extend extend, LeaseResult result) in runs.Zip(extends, results))
                run.OnExtended(extend, result, sentAt);
        }
        catch (RaftQueueException exception) when (runs.Length > 1 && exception.ShouldSplitIdempotentItems)
        {
            int half = runs.Length / 2;
            Send(runs[..half], extends[..half]);
            Send(runs[half..], extends[half..]);
        }
        catch (Exception exception) when (exception is RaftQueueException or OperationCanceledException)
        {
            // After a timeout, the next extension uses another connection and server, and has more time.
            if (exception is OperationCanceledException)
                _callTimeout.Record(TimeSpan.FromMilliseconds(Environment.TickCount64 - sentAt));
            foreach ((JobRun run, Extend extend) in runs.Zip(extends))
                run.OnNotExtended(extend, exception as RaftQueueException);
        }
    }
}
