namespace RaftQueue.Client;

/// <summary>
/// Starts the lease extensions for the jobs of one lease response. Most jobs finish before their lease needs an extension, so
/// they share one timer and get no <see cref="LeaseKeeper"/> until it fires. Thread-safe.
/// </summary>
internal sealed class KeepAliveTimer(RaftQueueClient client, WorkerOptions options, int capacity)
{
    private readonly Lock _lock = new();
    private readonly long _receivedAt = Environment.TickCount64;
    private readonly List<RunningJob> _jobs = new(capacity);
    private ITimer? _timer;
    private int _running;

    public void Add(RunningJob job)
    {
        lock (_lock)
        {
            _jobs.Add(job);
            _running++;
        }
    }

    /// <summary>Starts the timer. Call this after all jobs have been added.</summary>
    public void Start()
    {
        lock (_lock)
        {
            if (_running > 0)
                _timer = TimeProvider.System.CreateTimer(
                    static self => ((KeepAliveTimer)self!).Fire(),
                    this,
                    _jobs.Min(job => LeaseKeeper.TimeUntilFirstCheck(job.Run, options)),
                    Timeout.InfiniteTimeSpan
                );
        }
    }

    /// <summary>Records the outcome of a job's handler. No keeper is started for the job after this call.</summary>
    public void OnHandled(RunningJob job, JobOutcome outcome)
    {
        lock (_lock)
        {
            job.Outcome = outcome;
            if (--_running == 0)
                _timer?.Dispose();
        }
    }

    public LeaseKeeper CreateKeeper(RunningJob job) => new(client, job.Run, job.CancelHandler, options, _receivedAt);

    private void Fire()
    {
        lock (_lock)
        {
            foreach (RunningJob job in _jobs.Where(job => job.Outcome is null))
            {
                job.Keeper = CreateKeeper(job);
                job.Keeper.Start();
            }

            // A long-running job references this timer, and must not keep the other jobs of its response in memory.
            _jobs.Clear();
        }
    }
}
