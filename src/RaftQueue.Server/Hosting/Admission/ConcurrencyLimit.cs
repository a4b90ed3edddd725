namespace RaftQueue.Server.Hosting;

/// <summary>
/// Decides how much work of one route may be in flight. There is no limit until requests are slow. The limit is then the amount
/// that completes within a target delay (Little's law). Work is measured by <see cref="AdmissionQueue.CostOf"/>. Not thread-safe.
/// </summary>
internal sealed class ConcurrencyLimit(ILoadSignals signals, long createdAtMs, bool waitsForCommits)
{
    /// <summary>The lowest limit, which keeps small requests from being crowded out by the work of rejecting others.</summary>
    private const int MinCost = 32;

    private const long SlowMs = 500;
    private const long MinTargetMs = 100;
    private const long CommitsPerTarget = 3;
    private const long CommitWindowMs = 1_500;
    private const long CalmMs = 1_000;

    private Interval _interval = new() { StartMs = createdAtMs, EarlierRequests = signals.RequestCount };
    private long _changedAtMs = createdAtMs;
    private long _contendedAtMs;
    private double _unloadedMs;
    private (long Ms, long AtMs) _fastestCommit;

    public double Limit { get; private set; } = double.PositiveInfinity;

    public bool IsLimited => double.IsFinite(Limit);

    public double TargetMs { get; private set; } = MinTargetMs;

    /// <summary>The work that has recently completed per millisecond.</summary>
    public double Throughput { get; private set; }

    public long CostInFlight { get; private set; }

    /// <summary>Records how long a request was in the kernel's and the thread pool's queues before the node saw it.</summary>
    public void RecordArrival(long ageMs) => _interval.AgesMs += ageMs;

    public void Begin(int cost, long nowMs) => Change(cost, nowMs);

    public void End(int cost, long durationMs, long nowMs)
    {
        Change(-cost, nowMs);
        _interval.Completed++;
        _interval.CompletedCost += cost;
        _interval.DurationsMs += durationMs;
    }

    /// <summary>Adjusts the limit if an interval has ended.</summary>
    public void Update(long nowMs, bool hasWaiters)
    {
        if (hasWaiters)
            _contendedAtMs = nowMs;
        long elapsedMs = nowMs - _interval.StartMs;
        if (elapsedMs < TargetMs || (_interval.Completed == 0 && elapsedMs < TargetMs + CalmMs))
            return;
        Change(0, nowMs);
        if (_interval.Completed > 0)
            Adjust(nowMs, elapsedMs);
        else // Requests that are stuck, such as slow uploads, must not block the others forever.
            Limit += Math.Max(Limit, CostInFlight - Limit + 1);
        if (nowMs - _contendedAtMs >= CalmMs)
            (Limit, _unloadedMs) = (double.PositiveInfinity, 0);
        _interval = new() { StartMs = nowMs, EarlierRequests = signals.RequestCount };
    }

    private void Adjust(long nowMs, long elapsedMs)
    {
        double durationMs = (double)_interval.DurationsMs / _interval.Completed;
        // All routes share the earlier queues, so each is responsible for that delay in proportion to its requests.
        double ageMs = (double)_interval.AgesMs / Math.Max(1, signals.RequestCount - _interval.EarlierRequests);
        double delayMs = durationMs + ageMs;

        // A duration that remains at the lowest concurrency is not queueing: the leader is distant, or the requests are large.
        bool isUnloaded = IsLimited && _interval.MaxCost < MinCost + ((double)_interval.CompletedCost / _interval.Completed);
        _unloadedMs = Math.Min(durationMs, isUnloaded ? TargetMs : _unloadedMs);
        // Commits also slow down for a moment when the CPU is saturated, which must not raise the target.
        long commitMs = waitsForCommits ? signals.CommitMs : 0;
        if (commitMs <= _fastestCommit.Ms || nowMs - _fastestCommit.AtMs > CommitWindowMs)
            _fastestCommit = (commitMs, nowMs);
        TargetMs = Math.Max(MinTargetMs, Math.Max(CommitsPerTarget * _fastestCommit.Ms, 1.5 * _unloadedMs));
        Throughput += (((double)_interval.CompletedCost / elapsedMs) - Throughput) / 4;

        // Requests that wait for slow disks or for a leader are slow at any load.
        bool waitsForDisks = ageMs < MinTargetMs && durationMs <= CommitsPerTarget * commitMs;
        if (delayMs > Math.Max(SlowMs, TargetMs) && !waitsForDisks && signals.IsReady)
            _contendedAtMs = nowMs;
        else if (!IsLimited)
            return;
        double meanCost = Math.Max(1, (double)_interval.CostMs / elapsedMs);
        double fitting = meanCost * TargetMs / Math.Max(1, delayMs);
        Limit = Math.Clamp(fitting, MinCost, 2 * Math.Max(meanCost, Limit));
    }

    private void Change(int cost, long nowMs)
    {
        _interval.CostMs += CostInFlight * (nowMs - _changedAtMs);
        _interval.MaxCost = Math.Max(_interval.MaxCost, CostInFlight);
        _changedAtMs = nowMs;
        CostInFlight += cost;
    }

    private struct Interval
    {
        public long StartMs;
        public long EarlierRequests;
        public long AgesMs;
        public long DurationsMs;
        public long Completed;
        public long CompletedCost;
        public long CostMs; // the integral of the cost in flight over time
        public long MaxCost;
    }
}
