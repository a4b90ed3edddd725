using RaftQueue.Checkers;

namespace RaftQueue.Simulation;

/// <summary>
/// Checks bounded waiting (P7) from what the workers of a <see cref="WaitingRun"/> observe. It knows nothing about shards. Every
/// kind of job has a backlog throughout the run, and the checker counts how often the first job of each kind is passed over.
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
    private readonly Dictionary<(int Kind, int Limit), (int Count, long AtMs)> _byFewerLimits = [];
    private long _lastTurn = waiting.Kinds.Length;

    /// <summary>Records that a worker has received a job.</summary>
    /// <param name="idleQueues">The queues that are the first choice of a worker with a free slot.</param>
    public void Start(int kind, WaitingCase.Worker worker, IReadOnlySet<int> idleQueues, long nowMs)
    {
        WaitingCase.JobKind started = waiting.Kinds[kind];
        for (int other = 0; other < waiting.Kinds.Length; other++)
        {
            CheckOrder(other, kind, worker, nowMs);
            if (!idleQueues.Contains(waiting.Kinds[other].Queue))
                continue;
            CheckTurns(waiting.Kinds[other], started, nowMs);
            CheckSeveralLimits(other, kind, nowMs);
        }

        Reset(_inOrder, key => key.Kind == kind || UsesReservedPermit(started, waiting.Kinds[key.Kind]));
        Reset(_inTurns, key => key.Queue == started.Queue && started.Limits.Contains(key.Limit));
        if (!idleQueues.Contains(started.Queue))
            Reset(_inTurns, key => key.Queue == started.Queue && IsOwedTheWorkers(started, key.Limit));
        Reset(_byFewerLimits, key => started.Limits.Length > 1 || Outranks(started, waiting.Kinds[key.Kind], key.Limit));
        _sequences[kind] += waiting.Kinds.Length;
        _positions[kind] = waiting.HasGroups ? _lastTurn++ : _sequences[kind];
        foreach (int limit in started.Limits)
        {
            Require.That(!(++_running[limit] > waiting.Limits[limit].Concurrency), $"limit {limit} was exceeded");
            // A rate is promised to reach 90%.
            _hasRoomFromMs[limit] = nowMs + (waiting.Limits[limit].IntervalMs * 10L / 9 ?? 0);
        }
    }

    /// <summary>Records that a worker is about to ack a job.</summary>
    public void Finish(int kind) => Array.ForEach(waiting.Kinds[kind].Limits, limit => _running[limit]--);

    /// <summary>A job whose limits have room precedes later queues of the request, lower priorities, and later turns.</summary>
    private void CheckOrder(int kind, int rival, WaitingCase.Worker worker, long nowMs)
    {
        WaitingCase.JobKind job = waiting.Kinds[kind];
        (int Queue, int Priority, long Position) RankOf(int each) =>
            (Array.IndexOf(worker.Queues, waiting.Kinds[each].Queue), -waiting.Kinds[each].Priority, _positions[each]);
        bool HasRoom(int limit) => !(_running[limit] >= waiting.Limits[limit].Concurrency) && nowMs >= _hasRoomFromMs[limit];
        bool CanStart(int each) => RankOf(each).Queue >= 0 && waiting.Kinds[each].Limits.All(HasRoom);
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

    /// <summary>A job that needs several permits is not starved by younger jobs that need fewer.</summary>
    private void CheckSeveralLimits(int kind, int rival, long nowMs)
    {
        (WaitingCase.JobKind job, WaitingCase.JobKind started) = (waiting.Kinds[kind], waiting.Kinds[rival]);
        bool isYounger = (-started.Priority, _sequences[rival]).CompareTo((-job.Priority, _sequences[kind])) > 0;
        if (job.Limits.Length < 2 || started.Limits is not [int taken] || !job.Limits.Contains(taken) || !isYounger)
            return;
        Count(_byFewerLimits, (kind, taken), ContendedIntervalMs, nowMs);
        // The job must wait for its slowest limit, however often the others are used meanwhile.
        int passes = job.Limits.Min(limit => _byFewerLimits.GetValueOrDefault((kind, limit)).Count);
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
