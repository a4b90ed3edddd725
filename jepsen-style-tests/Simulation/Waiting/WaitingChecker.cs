using RaftQueue.Checkers;

namespace RaftQueue.Simulation;

/// <summary>
/// Checks bounded waiting (P7) from what the workers of a <see cref="WaitingRun"/> observe. It counts how often the first job
/// of each kind is passed over, and measures how long that job waits while nothing uses its permits.
/// </summary>
internal sealed class WaitingChecker(WaitingCase waiting)
{
    private const int MaxPasses = 8;

    /// <summary>
    /// A contended permit can be reserved for a worker's next poll, and any number of short jobs can start between two polls.
    /// Passes that involve such a permit therefore count once per interval.
    /// </summary>
    private const long ContendedIntervalMs = 2_000;

    private readonly int[] _running = new int[waiting.Limits.Length];
    private readonly long[] _hasRoomFromMs = new long[waiting.Limits.Length];
    private readonly long[] _positions = [.. Enumerable.Range(0, waiting.Kinds.Length).Select(kind => (long)kind)];
    private readonly long[] _sequences = [.. Enumerable.Range(0, waiting.Kinds.Length).Select(kind => (long)kind)];
    private readonly Dictionary<(int Kind, int Rival), (int Count, long AtMs)> _inOrder = [];
    private readonly Dictionary<(int Queue, int Limit, int Rival), (int Count, long AtMs)> _inTurns = [];
    private readonly Dictionary<(int Kind, int Limit), (int Count, long AtMs)> _byLaterJobs = [];
    private readonly int[] _ready = [.. waiting.Kinds.Select(kind => kind.ArrivesAtMs > 0 ? 0 : kind.Count ?? int.MaxValue)];
    private readonly int[] _runningLong = new int[waiting.Limits.Length];
    private readonly long?[] _idleSinceMs = new long?[waiting.Kinds.Length];

    /// <summary>The kinds that have waited for earlier long jobs ever since they arrived.</summary>
    private readonly HashSet<int> _mustNotReserve = [];
    private long _lastTurn = waiting.Kinds.Length;

    /// <summary>Records that the jobs of a kind have been enqueued during the run.</summary>
    public void Arrive(int kind)
    {
        _ready[kind] = waiting.Kinds[kind].Count ?? int.MaxValue;
        if (WaitsForLongJobs(kind))
            _mustNotReserve.Add(kind);
    }

    /// <summary>A job that has free permits and an idle worker starts, unless another job may reserve one of them.</summary>
    public void CheckIdlePermits(IReadOnlySet<int> idleQueues, long nowMs)
    {
        foreach ((int kind, WaitingCase.JobKind job) in waiting.Kinds.Index())
        {
            bool isIdle =
                _ready[kind] > 0
                && idleQueues.Contains(job.Queue)
                && job.Limits.All(limit => HasRoom(limit, nowMs))
                && !WaitingWithSeveralLimits().Any(other => other != kind && MayReserveAgainst(other, job));
            _idleSinceMs[kind] = isIdle ? _idleSinceMs[kind] ?? nowMs : null;
            // Another queue's turn can keep a permit for twice as long as that queue's workers are busy.
            long idleMs = nowMs - _idleSinceMs[kind] ?? 0;
            Require.That(idleMs <= 20_000 + (3L * waiting.MaxJobMs), $"P7: {job} waited {idleMs} ms beside idle permits");
        }
    }

    /// <summary>Records that a worker has received a job.</summary>
    /// <param name="idleQueues">The queues that are the first choice of a worker with a free slot.</param>
    public void Start(int kind, WaitingCase.Worker worker, IReadOnlySet<int> idleQueues, long nowMs)
    {
        WaitingCase.JobKind started = waiting.Kinds[kind];
        for (int other = 0; other < waiting.Kinds.Length; other++)
        {
            WaitingCase.JobKind job = waiting.Kinds[other];
            bool hasIdleWorker = _ready[other] > 0 && idleQueues.Contains(job.Queue);
            // A reservation can last as long as the longest job, so only similar durations bound the passes meanwhile.
            if (waiting.IsEven)
                CheckOrder(other, kind, worker, nowMs);
            if (waiting.IsEven && hasIdleWorker)
                CheckTurns(job, started, nowMs);
            if (hasIdleWorker)
                CheckSeveralLimits(other, kind, nowMs);
            if (other == kind || (started.Queue == job.Queue && (waiting.HasGroups || Precedes(kind, other))))
                _idleSinceMs[other] = null;
        }

        Reset(_inOrder, key => key.Kind == kind || UsesReservedPermit(started, waiting.Kinds[key.Kind]));
        Reset(_inTurns, key => key.Queue == started.Queue && started.Limits.Contains(key.Limit));
        if (!idleQueues.Contains(started.Queue))
            Reset(_inTurns, key => key.Queue == started.Queue && IsOwedTheWorkers(started, key.Limit));
        Reset(_byLaterJobs, key =>
            (started.Limits.Length > 1 && !Precedes(key.Kind, kind)) || Outranks(started, waiting.Kinds[key.Kind], key.Limit)
        );
        _ready[kind]--;
        _sequences[kind] += waiting.Kinds.Length;
        _positions[kind] = waiting.HasGroups ? _lastTurn++ : _sequences[kind];
        foreach (int limit in started.Limits)
        {
            Require.That(!(++_running[limit] > waiting.Limits[limit].Concurrency), $"limit {limit} was exceeded");
            _runningLong[limit] += started.DurationMs is null ? 0 : 1;
            // A rate is promised to reach 90%.
            _hasRoomFromMs[limit] = nowMs + (waiting.Limits[limit].IntervalMs * 10L / 9 ?? 0);
        }
    }

    /// <summary>Records that a worker is about to ack a job.</summary>
    public void Finish(int kind)
    {
        foreach (int limit in waiting.Kinds[kind].Limits)
        {
            _running[limit]--;
            _runningLong[limit] -= waiting.Kinds[kind].DurationMs is null ? 0 : 1;
        }

        _mustNotReserve.RemoveWhere(other => !WaitsForLongJobs(other));
    }

    /// <summary>A job whose limits have room precedes later queues of the request, lower priorities, and later turns.</summary>
    private void CheckOrder(int kind, int rival, WaitingCase.Worker worker, long nowMs)
    {
        WaitingCase.JobKind job = waiting.Kinds[kind];
        (int Queue, int Priority, long Position) RankOf(int each) =>
            (Array.IndexOf(worker.Queues, waiting.Kinds[each].Queue), -waiting.Kinds[each].Priority, _positions[each]);
        bool CanStart(int each) => RankOf(each).Queue >= 0 && waiting.Kinds[each].Limits.All(limit => HasRoom(limit, nowMs));
        // A scarce permit is promised to the backlog of the earliest queue and the highest priority, for which the pass counts.
        bool IsOwedThePermit(int each) =>
            CanStart(each)
            && (RankOf(each).Queue, RankOf(each).Priority).CompareTo((RankOf(kind).Queue, RankOf(kind).Priority)) < 0
            && waiting.Kinds[each].Limits.Intersect(job.Limits).Any(IsContended);
        bool isLeasable = CanStart(kind) && !Enumerable.Range(0, waiting.Kinds.Length).Any(IsOwedThePermit);
        if (!isLeasable || RankOf(kind).CompareTo(RankOf(rival)) >= 0)
            return;
        // While a permit is being fetched, the other workers can fill their slots.
        int maxPasses = MaxPasses + (waiting.Workers.Length > 1 ? waiting.Workers.Sum(each => each.Slots) : 0);
        int passes = Count(_inOrder, (kind, rival), job.Limits.Any(IsContended) ? ContendedIntervalMs : 0, nowMs);
        Require.That(passes <= maxPasses, $"P7: {job} had room, but were passed over {passes} times by {waiting.Kinds[rival]}");
    }

    /// <summary>Queues that wait for one limit take turns.</summary>
    private void CheckTurns(WaitingCase.JobKind job, WaitingCase.JobKind rival, long nowMs)
    {
        if (job.Limits is not [int limit] || job.Queue == rival.Queue || !rival.Limits.Contains(limit))
            return;
        int passes = Count(_inTurns, (job.Queue, limit, rival.Queue), ContendedIntervalMs, nowMs);
        Require.That(passes <= MaxPasses, $"P7: {job} waited while queue {rival.Queue} got {passes} turns at their limit");
    }

    /// <summary>A job that needs several permits is not starved by later jobs, however many they need.</summary>
    private void CheckSeveralLimits(int kind, int rival, long nowMs)
    {
        (WaitingCase.JobKind job, WaitingCase.JobKind started) = (waiting.Kinds[kind], waiting.Kinds[rival]);
        if (job.Limits.Length < 2 || !Precedes(kind, rival))
            return;
        // The earliest job of a queue or a limit is protected first.
        bool GoesFirst(int other) =>
            Precedes(other, kind) && (waiting.Kinds[other].Queue == job.Queue || waiting.Kinds[other].SharesLimitWith(job));
        if (WaitingWithSeveralLimits().Any(other => GoesFirst(other) && WaitsForLongJobs(other)))
            return;
        foreach (int taken in started.Limits.Intersect(job.Limits))
            Count(_byLaterJobs, (kind, taken), ContendedIntervalMs, nowMs);
        // The job must wait for its slowest limit, however often the others are used meanwhile.
        int passes = job.Limits.Min(limit => _byLaterJobs.GetValueOrDefault((kind, limit)).Count);
        Require.That(passes <= MaxPasses, $"P7: {job} waited while younger jobs used each of their limits {passes} times");
    }

    /// <summary>
    /// A backlog that never waits for a rate or for other jobs' permits refills every slot that it frees. If it has filled all
    /// slots of its queue's workers, a lower priority is waiting for a worker, and not for its limit.
    /// </summary>
    private bool IsOwedTheWorkers(WaitingCase.JobKind started, int limit) =>
        started.Limits.All(each => waiting.Limits[each].IntervalMs is null && !IsContended(each))
        && waiting.Kinds.All(job => job.Queue != started.Queue || !job.Limits.Contains(limit) || job.Priority < started.Priority);

    /// <summary>The job's queue has had its turn at a scarce permit, which it owes to its highest priority.</summary>
    private bool Outranks(WaitingCase.JobKind started, WaitingCase.JobKind job, int limit) =>
        started.Queue == job.Queue && started.Priority > job.Priority && started.Limits.Contains(limit) && IsContended(limit);

    /// <summary>
    /// A permit that waits for the other permits of a job of a higher priority is not free. Workers learn that only when the job
    /// starts, so passes still count against a reservation that is never used.
    /// </summary>
    private bool UsesReservedPermit(WaitingCase.JobKind started, WaitingCase.JobKind job) =>
        started.Limits.Length > 1
        && started.Queue == job.Queue
        && started.Priority > job.Priority
        && started.Limits.Intersect(job.Limits).Any(limit => waiting.Limits[limit].Concurrency is null or 1);

    private bool MayReserveAgainst(int kind, WaitingCase.JobKind job)
    {
        WaitingCase.JobKind reserving = waiting.Kinds[kind];
        bool isOutranked = job.Priority > reserving.Priority && (waiting.Shards == 1 || job.Queue == reserving.Queue);
        return reserving.SharesLimitWith(job) && !isOutranked && !_mustNotReserve.Contains(kind) && !IsFree(kind);
    }

    /// <summary>Returns whether a job could start at once, so that its reservation cannot explain a long wait.</summary>
    private bool IsFree(int kind) => waiting.Kinds[kind].Limits.All(limit => _running[limit] < waiting.Limits[limit].Concurrency);

    private IEnumerable<int> WaitingWithSeveralLimits() =>
        Enumerable.Range(0, waiting.Kinds.Length).Where(kind => _ready[kind] > 0 && waiting.Kinds[kind].Limits.Length > 1);

    private bool WaitsForLongJobs(int kind) =>
        waiting.Kinds[kind].Limits.Any(limit => _runningLong[limit] >= waiting.Limits[limit].Concurrency);

    private bool Precedes(int kind, int other) => OrderOf(kind).CompareTo(OrderOf(other)) < 0;

    private (int, int, long) OrderOf(int kind) =>
        (-waiting.Kinds[kind].Priority, waiting.Kinds[kind].ArrivesAtMs, _sequences[kind]);

    private bool HasRoom(int limit, long nowMs) =>
        !(_running[limit] >= waiting.Limits[limit].Concurrency) && nowMs >= _hasRoomFromMs[limit];

    private bool IsContended(int limit) =>
        !(waiting.Limits[limit].Concurrency >= 100) && waiting.Kinds.Count(kind => kind.Limits.Contains(limit)) > 1;

    private static int Count<TKey>(Dictionary<TKey, (int Count, long AtMs)> passes, TKey key, long intervalMs, long nowMs)
        where TKey : notnull
    {
        if (!passes.TryGetValue(key, out (int Count, long AtMs) last) || nowMs >= last.AtMs + intervalMs)
            passes[key] = (last.Count + 1, nowMs);
        return passes[key].Count;
    }

    private static void Reset<TKey>(Dictionary<TKey, (int Count, long AtMs)> passes, Func<TKey, bool> isServed)
        where TKey : notnull
    {
        foreach (TKey key in passes.Keys.Where(isServed).ToList())
            passes.Remove(key);
    }
}
