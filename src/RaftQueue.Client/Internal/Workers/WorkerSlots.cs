using System.Diagnostics;
using System.Runtime.InteropServices;

namespace RaftQueue.Client;

/// <summary>
/// Tracks the jobs that a worker holds: those that wait for a slot, those whose handlers run, and those whose outcomes are being
/// reported. The lease loop waits here for its next step. Thread-safe.
/// </summary>
internal sealed class WorkerSlots(IReadOnlyList<string> queues, int concurrency, int maxPrefetch)
{
    private static readonly TimeSpan MaxJobWait = TimeSpan.FromMilliseconds(100);

    /// <summary>How long an outcome waits for the lease request that follows the last prefetched job.</summary>
    private static readonly TimeSpan MaxOutcomeWait = TimeSpan.FromMilliseconds(10);

    // Also the monitor that guards the other fields.
    private readonly Queue<JobRun> _waiting = new();
    private readonly PrefetchLimit _limit = new(concurrency, maxPrefetch);

    // The number of postponed outcomes by queue. They occupy no slots, so that the worker's other queues are not affected.
    private readonly Dictionary<string, int> _postponed = new(StringComparer.Ordinal);

    // Null while the lease loop is busy, so that no outcome waits for a request in flight.
    private List<PendingOutcome>? _pendingOutcomes;
    private long _firstOutcomeAt;
    private long _grantedAt;
    private int _prefetched;
    private int _running;
    private int _reporting;
    private int _postponedCount;
    private bool _isStopped;

    // A process whose thread pool is exhausted must not take further jobs, which it could not start.
    private bool _awaitsThreadPool;

    /// <summary>
    /// Without prefetching, a job keeps its slot until its outcome is confirmed or is sent with the lease request. With it, a
    /// bounded number of outcomes may be unconfirmed.
    /// </summary>
    private int FreeSlots =>
        concurrency - _running - Math.Max(0, _reporting - _pendingOutcomes!.Count - (_limit.Jobs > 0 ? maxPrefetch : 0));

    /// <summary>
    /// The queues to lease from. One that has as many postponed outcomes as the worker has slots is left out, so that the worker
    /// does not take ever more jobs that it cannot finish.
    /// </summary>
    private IReadOnlyList<string> OpenQueues =>
        _postponedCount == 0
            ? queues
            : [.. queues.Where(queue => _postponed.GetValueOrDefault(QueuesConverter.NameOf(queue)) < concurrency)];

    private TimeSpan TimeUntilRelease => MaxJobWait - Stopwatch.GetElapsedTime(_grantedAt);

    /// <summary>
    /// Adds the jobs of a lease response, and returns those to start. The first <paramref name="reserved"/> jobs were requested
    /// for free slots, and must not wait.
    /// </summary>
    public JobRun[] Add(JobRun[] runs, int reserved, bool collectsOutcomes)
    {
        lock (_waiting)
        {
            int count = Math.Min(runs.Length, Math.Max(reserved, concurrency - _running));
            foreach (JobRun run in runs.AsSpan(count))
                _waiting.Enqueue(run);
            _running += count;
            (_grantedAt, _prefetched) = (Stopwatch.GetTimestamp(), _waiting.Count);

            // If no lease request follows soon, the jobs report their outcomes separately.
            if (collectsOutcomes)
                _pendingOutcomes ??= [];
            _awaitsThreadPool = count > 0;
            if (_awaitsThreadPool)
                ThreadPool.UnsafeQueueUserWorkItem(static slots => slots.OnThreadPoolRan(), this, preferLocal: false);
            return runs[..count];
        }
    }

    /// <summary>
    /// Frees the slot of a handler, and returns the waiting job that takes it, if any. <see cref="OnReported"/> must follow.
    /// </summary>
    /// <param name="outcome">An outcome to send with the next lease request, or null.</param>
    /// <param name="duration">The handler's duration, or null if no handler ran.</param>
    public JobRun? OnHandled(PendingOutcome? outcome, TimeSpan? duration)
    {
        lock (_waiting)
        {
            _reporting++;
            if (duration is { } elapsed)
                _limit.OnHandled(elapsed);
            if (_pendingOutcomes is null)
                outcome?.SetResult(null);
            else if (outcome is not null)
                Collect(_pendingOutcomes, outcome);

            JobRun? next = _waiting.Count > 0 && !_isStopped && TimeUntilRelease > TimeSpan.Zero ? _waiting.Dequeue() : null;
            if (next is null)
                _running--;
            else if (_waiting.Count == 0)
                _limit.OnDrained(_prefetched, Stopwatch.GetElapsedTime(_grantedAt));
            if (_waiting.Count == 0)
                Monitor.Pulse(_waiting);
            return next;
        }
    }

    /// <summary>Keeps the lease loop from taking only some of the outcomes that the action adds.</summary>
    public void InOneStep(Action action)
    {
        lock (_waiting)
            action();
    }

    /// <summary>Records that the server has postponed an outcome. Returns whether it is the only such one of its queue.</summary>
    public bool OnPostponed(string queue)
    {
        lock (_waiting)
        {
            _reporting--;
            _postponedCount++;
            Monitor.Pulse(_waiting);
            return ++CollectionsMarshal.GetValueRefOrAddDefault(_postponed, queue, out _) == 1;
        }
    }

    public void OnReported(JobRun run)
    {
        lock (_waiting)
        {
            if (run.IsPostponed)
            {
                _postponedCount--;
                _postponed[run.RunningJob.Job.Queue]--;
            }
            else
            {
                _reporting--;
            }

            if (_waiting.Count == 0)
                Monitor.Pulse(_waiting);
        }
    }

    /// <summary>Starts no more waiting jobs, and makes <see cref="WaitForStep"/> return them.</summary>
    public void Stop()
    {
        lock (_waiting)
        {
            _isStopped = true;
            Monitor.Pulse(_waiting);
        }
    }

    /// <summary>Waits until the lease loop has something to do. The caller must set the result of each outcome.</summary>
    /// <param name="heldJobs">Lease jobs only when the worker holds fewer unfinished jobs than this.</param>
    public WorkerStep WaitForStep(int heldJobs)
    {
        lock (_waiting)
        {
            for (_pendingOutcomes ??= []; ; )
            {
                TimeSpan timeout = Timeout.InfiniteTimeSpan;
                int held = _running + _reporting + _postponedCount - _pendingOutcomes.Count;
                if (_isStopped || (_waiting.Count > 0 && (timeout = TimeUntilRelease) <= TimeSpan.Zero))
                    return new WorkerStep(TakeOutcomes()) { ToRelease = TakeWaiting(), IsLast = _isStopped };
                bool mayLease = _waiting.Count == 0 && !_awaitsThreadPool && held < heldJobs;
                if (mayLease && FreeSlots is > 0 and int free && OpenQueues is var open && (open.Count > 0 || queues.Count == 0))
                    return new WorkerStep(TakeOutcomes())
                    {
                        Queues = open,
                        FreeSlots = free,
                        Prefetch = _limit.Jobs,
                        HeldJobs = held,
                    };
                if (_pendingOutcomes.Count > 0)
                {
                    TimeSpan left = MaxOutcomeWait - Stopwatch.GetElapsedTime(_firstOutcomeAt);
                    if ((_waiting.Count == 0 && !_awaitsThreadPool) || left <= TimeSpan.Zero)
                        return new WorkerStep(TakeOutcomes());
                    timeout = _waiting.Count == 0 || left < timeout ? left : timeout;
                }

                Monitor.Wait(_waiting, (int)Math.Ceiling(timeout.TotalMilliseconds));
            }
        }
    }

    /// <summary>Waits until all outcomes have been reported. Call this after the last step.</summary>
    public void WaitUntilIdle()
    {
        lock (_waiting)
        {
            while (_running + _reporting + _postponedCount > 0)
                Monitor.Wait(_waiting);
        }
    }

    private void OnThreadPoolRan()
    {
        lock (_waiting)
        {
            _awaitsThreadPool = false;
            Monitor.Pulse(_waiting);
        }
    }

    private void Collect(List<PendingOutcome> outcomes, PendingOutcome outcome)
    {
        outcomes.Add(outcome);
        if (outcomes.Count > 1)
            return;
        _firstOutcomeAt = Stopwatch.GetTimestamp();
        Monitor.Pulse(_waiting);
    }

    private List<PendingOutcome> TakeOutcomes()
    {
        List<PendingOutcome> taken = _pendingOutcomes!;
        _pendingOutcomes = null;
        return taken;
    }

    private JobRun[] TakeWaiting()
    {
        JobRun[] runs = [.. _waiting];
        _waiting.Clear();
        if (runs.Length > 0)
            _limit.OnDrained(_prefetched - runs.Length, Stopwatch.GetElapsedTime(_grantedAt));
        return runs;
    }
}

/// <summary>What the lease loop must do next. Without free slots, it sends no lease request.</summary>
/// <param name="Outcomes">The outcomes to send with the lease request or, if there is none, separately.</param>
internal readonly record struct WorkerStep(IReadOnlyList<PendingOutcome> Outcomes)
{
    public int FreeSlots { get; init; }

    public IReadOnlyList<string> Queues { get; init; } = [];

    public int Prefetch { get; init; }

    /// <summary>Whether a throttle has left out a queue, which may have capacity again at any moment.</summary>
    public bool IsThrottled { get; init; }

    /// <summary>The number of jobs that are running, or whose outcomes are being reported in separate requests.</summary>
    public int HeldJobs { get; init; }

    /// <summary>The prefetched jobs that will not start.</summary>
    public JobRun[] ToRelease { get; init; } = [];

    public bool IsLast { get; init; }
}

/// <summary>
/// The outcome of a finished job, as a task that completes with the server's result, or with null if the outcome must be sent in
/// a separate request. The task's continuations run synchronously, so that a worker that does not prefetch usually calls
/// <see cref="WorkerOptions.OnFinished"/> for this job before it starts the next one.
/// </summary>
/// <param name="item">An <see cref="Ack"/>, a <see cref="Nack"/> or a <see cref="Reschedule"/>.</param>
internal sealed class PendingOutcome(string token, object item) : TaskCompletionSource<LeaseResult?>
{
    public string Token => token;

    public object Item => item;
}
