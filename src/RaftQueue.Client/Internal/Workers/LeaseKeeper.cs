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
    private readonly HashSet<JobRun> _jobs = [];
    private bool _hasThread;
    private bool _isDisposed;
    private long _wakeAt;

    public void Add(JobRun job)
    {
        lock (_jobs)
        {
            _jobs.Add(job);
            if (!_hasThread)
                new Thread(Run) { IsBackground = true, Name = "RaftQueue keeper" }.UnsafeStart();
            else if (job.CheckAt < _wakeAt)
                Monitor.Pulse(_jobs);
            _hasThread = true;
        }
    }

    public void Remove(JobRun job)
    {
        lock (_jobs)
            _jobs.Remove(job);
    }

    public void Dispose()
    {
        lock (_jobs)
        {
            _isDisposed = true;
            Monitor.Pulse(_jobs);
        }
    }

    /// <summary>
    /// Returns the timeout of a request that extends these jobs' leases. Its growth does not delay the cancellation of a handler
    /// whose lease is abandoned.
    /// </summary>
    public TimeSpan CallTimeoutOf(JobRun[] jobs)
    {
        double minMs = Math.Max(MinCallTimeoutMs, jobs.Min(job => job.IntervalMs));
        double grownMs = Math.Min(_callTimeout.Current.TotalMilliseconds, jobs.Min(job => job.UntilAbandonedMs));
        return TimeSpan.FromMilliseconds(Math.Max(minMs, grownMs));
    }

    private void Run()
    {
        while (WaitUntilDue() is { } due)
        {
            var round = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            try
            {
                Extend[] extends = [.. due.Select(job => job.BeginExtension(round.Task))];
                for (int start = 0, count; start < due.Length; start += count)
                {
                    count = client.Extensions.CountThatFit(extends.Skip(start));
                    Send(due[start..(start + count)], extends[start..(start + count)]);
                }
            }
            catch (Exception exception)
            {
                // The client was disposed, or a callback threw. The worker fails with the exception, instead of the process.
                foreach (JobRun job in due)
                    job.Fail(exception);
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
        lock (_jobs)
        {
            for (bool wasIdle = false; !_isDisposed && !(wasIdle && _jobs.Count == 0); )
            {
                long now = Environment.TickCount64;
                JobRun[] due = [.. _jobs.Where(job => job.NeedsExtension(now))];
                if (due.Length > 0)
                    return due;
                wasIdle = _jobs.Count == 0;
                _wakeAt = _jobs.Select(job => job.CheckAt).Append(now + IdleMs).Min();
                wasIdle &= !Monitor.Wait(_jobs, (int)Math.Max(0, _wakeAt - now));
            }

            _hasThread = false;
            return null;
        }
    }

    /// <summary>Sends one request, and splits it if its content is rejected, so that only one job is affected.</summary>
    private void Send(JobRun[] jobs, Extend[] extends)
    {
        long sentAt = Environment.TickCount64;
        try
        {
            IReadOnlyList<LeaseResult> results = BlockingCalls.Run(
                timeout => client.Extensions.SendAsync(extends, canBeSplit: jobs.Length > 1, timeout),
                CallTimeoutOf(jobs)
            );
            _callTimeout.Record(TimeSpan.FromMilliseconds(Environment.TickCount64 - sentAt));
            foreach ((JobRun job, Extend extend, LeaseResult result) in jobs.Zip(extends, results))
                job.OnExtended(extend, result, sentAt);
        }
        catch (RaftQueueException exception) when (jobs.Length > 1 && exception.ShouldSplitIdempotentItems)
        {
            int half = jobs.Length / 2;
            Send(jobs[..half], extends[..half]);
            Send(jobs[half..], extends[half..]);
        }
        catch (Exception exception) when (exception is RaftQueueException or OperationCanceledException)
        {
            // After a timeout, the next extension uses another connection and server, and has more time.
            if (exception is OperationCanceledException)
                _callTimeout.Record(TimeSpan.FromMilliseconds(Environment.TickCount64 - sentAt));
            foreach ((JobRun job, Extend extend) in jobs.Zip(extends))
                job.OnNotExtended(extend, exception as RaftQueueException);
        }
    }
}
