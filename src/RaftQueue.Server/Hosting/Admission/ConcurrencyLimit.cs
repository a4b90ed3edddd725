namespace RaftQueue.Server.Hosting;

/// <summary>
/// Decides how much work of one route may be in flight. There is no limit until requests are slow for lack of CPU time, or
/// stay slow. The limit is then the amount that completes within a target delay (Little's law). Work is measured by
/// <see cref="AdmissionQueue.CostOf"/>. Not thread-safe.
/// </summary>
internal sealed class ConcurrencyLimit(ILoadSignals signals, long createdAtMs, bool waitsForCommits, bool isProtected)
{
    /// <summary>The lowest limit, which keeps small requests from being crowded out by the work of rejecting others.</summary>
    private const int MinCost = 32;

    /// <summary>Large requests pile up seconds of work before a slow one ends, so this much can start a limit too.</summary>
    private const int SurgeCost = 1_000;

    private const long SlowMs = 500;
    private const long MinTargetMs = 100;
    private const long CommitsPerTarget = 3;
    private const long CalmMs = 1_000;

    /// <summary>How long a node with spare CPU time attributes slow requests to its own or another node's disk.</summary>
    private const long MaxHiccupMs = 15_000;

    private Interval _interval = new(signals, createdAtMs);
    private long? _slowSinceMs;
    private long _offeredCost; // halved after each interval, like what all routes were offered beyond the next value
    private long _earlierCost = signals.AddOfferedCost(0);
    private long _changedAtMs = createdAtMs;
    private long _contendedAtMs;
    private double _unloadedMs;

    public double Limit { get; private set; } = double.PositiveInfinity;

    public bool IsLimited => double.IsFinite(Limit);

    public double TargetMs { get; private set; } = MinTargetMs;

    /// <summary>The work that has recently completed per millisecond.</summary>
    public double Throughput { get; private set; }

    public long CostInFlight { get; private set; }

    /// <summary>A protected route is not limited while the other routes bring most of the work.</summary>
    private bool IsResponsible => !isProtected || 3 * _offeredCost >= signals.AddOfferedCost(0) - _earlierCost;

    /// <summary>Records how long a request was in the kernel's and the thread pool's queues before the node saw it.</summary>
    public void RecordArrival(long ageMs) => _interval.AgesMs += ageMs;

    public void RecordOffer(int cost)
    {
        _offeredCost += cost;
        signals.AddOfferedCost(cost);
    }

    /// <summary>Keeps the limit until the overload ends, even if the CPU is idle while the node waits for a leader.</summary>
    public void RecordShedding(long nowMs) => _slowSinceMs = nowMs - MaxHiccupMs;

    /// <summary>Also detects a surge, which can build up for a second before any request ends.</summary>
    public void Begin(int cost, long nowMs)
    {
        Change(cost, nowMs);
        if (!IsLimited && CostInFlight > Math.Max(SurgeCost, SlowMs * Throughput) && IsResponsible && signals.IsShortOfCpu)
            (Limit, _contendedAtMs) = (CostInFlight + MinCost, nowMs);
    }

    public void End(int cost, long durationMs, long nowMs, bool hasCallerLeft)
    {
        Change(-cost, nowMs);
        if (hasCallerLeft && durationMs < TargetMs)
            return; // The node may have skipped the work, so a series of these would raise the limit without bound.
        _interval.Completed++;
        _interval.CompletedCost += cost;
        _interval.DurationsMs += durationMs;
    }

    /// <summary>Adjusts the limit if an interval has ended.</summary>
    public void Update(long nowMs, bool hasWaiters)
    {
        if (IsLimited && !MayLimit(nowMs))
            Limit = double.PositiveInfinity;
        if (hasWaiters && IsResponsible)
            _contendedAtMs = nowMs;
        long elapsedMs = nowMs - _interval.StartMs;
        if (elapsedMs < TargetMs || (_interval.Completed == 0 && elapsedMs < TargetMs + CalmMs))
            return;
        Change(0, nowMs);
        if (_interval.Completed > 0)
            Adjust(nowMs, elapsedMs);
        else // Requests that are stuck, such as slow uploads, must not block the others forever.
            Limit = Math.Max(Limit, CostInFlight + MinCost);
        if (nowMs - _contendedAtMs >= CalmMs)
            (Limit, _unloadedMs) = (double.PositiveInfinity, 0);
        if (!IsLimited && CostInFlight + _interval.Completed == 0)
            _slowSinceMs = null;
        _interval = new(signals, nowMs);
        (_offeredCost, _earlierCost) = (_offeredCost / 2, (_earlierCost + signals.AddOfferedCost(0)) / 2);
    }

    private bool MayLimit(long nowMs) => nowMs - _slowSinceMs >= MaxHiccupMs || signals.IsShortOfCpu;

    private void Adjust(long nowMs, long elapsedMs)
    {
        double durationMs = (double)_interval.DurationsMs / _interval.Completed;
        // All routes share the earlier queues, so each is responsible for that delay in proportion to its requests.
        double ageMs = (double)_interval.AgesMs / Math.Max(1, signals.RequestCount - _interval.EarlierRequests);
        double delayMs = durationMs + ageMs;

        // A duration that remains at the lowest concurrency is not queueing: the leader is distant, or the requests are large.
        bool isUnloaded = IsLimited && _interval.MaxCost < MinCost + ((double)_interval.CompletedCost / _interval.Completed);
        _unloadedMs = Math.Min(durationMs, isUnloaded ? TargetMs : _unloadedMs);
        // A lack of CPU time slows commits too, which must not raise the target.
        bool isShortOfCpu = (IsLimited || delayMs > MinTargetMs) && signals.IsShortOfCpu;
        long commitMs =
            !waitsForCommits ? 0
            : isShortOfCpu ? signals.SyncMs
            : signals.CommitMs;
        TargetMs = Math.Max(MinTargetMs, Math.Max(CommitsPerTarget * commitMs, 1.5 * _unloadedMs));
        Throughput += (((double)_interval.CompletedCost / elapsedMs) - Throughput) / 4;

        // Requests that wait for a leader are slow at any load, but a lack of CPU time may be why there is no leader.
        // Losing the leader does not end a period of slow requests either.
        bool isLate = delayMs > Math.Max(SlowMs, TargetMs);
        bool isSlow = isLate && (signals.IsReady || isShortOfCpu);
        if (isSlow || IsLimited)
            _slowSinceMs ??= nowMs;
        else if (!isLate)
            _slowSinceMs = null;
        if (isSlow && IsResponsible && MayLimit(nowMs))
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

    private struct Interval(ILoadSignals signals, long startMs)
    {
        public readonly long StartMs = startMs;
        public readonly long EarlierRequests = signals.RequestCount;
        public long AgesMs;
        public long DurationsMs;
        public long Completed;
        public long CompletedCost;
        public long CostMs; // the integral of the cost in flight over time
        public long MaxCost;
    }
}
