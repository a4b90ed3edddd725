using System.Runtime.InteropServices;
using RaftQueue.Client;

namespace RaftQueue.Push;

/// <summary>Keeps the worker within each queue's <see cref="ConcurrencyWindow"/>, and logs its changes. Thread-safe.</summary>
/// <param name="isEndpointDown">While this returns true, no queue has capacity.</param>
internal sealed class QueueThrottle(int concurrency, Func<bool> isEndpointDown, TextWriter log) : IWorkerThrottle
{
    /// <summary>After this many failures in a row, a queue's retries must not fill the slots that later queues need.</summary>
    private const int FailuresBeforeDemotion = 3;

    private const long MinDemotionMs = 1000;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    // Also the monitor that guards the other fields.
    private readonly Dictionary<string, ConcurrencyWindow> _windows = new(StringComparer.Ordinal);

    // The failures of each queue since its last success, with the end and the duration of the latest one.
    private readonly Dictionary<string, (long Count, long EndedAtMs, long DurationMs)> _failures = new(StringComparer.Ordinal);

    // A lease request has one size for all of its queues, which the smallest capacity limits. The next request therefore goes to
    // the queues that have more capacity than that.
    private int _previousLimit;
    private bool _hasJobEnded;

    public WorkerStep Restrict(WorkerStep step)
    {
        lock (_windows)
        {
            _hasJobEnded = false;
            Offer[] queues = [.. step.Queues.Select(queue => OfferOf(queue, step.Queues.Count)).OrderBy(each => each.IsDemoted)];
            int floor = Array.Exists(queues, each => each.Capacity > _previousLimit) ? _previousLimit : 0;
            queues = Array.FindAll(queues, each => each.Capacity > floor);
            int limit = queues.Length == 0 ? 0 : queues.Min(each => each.Capacity);
            _previousLimit = limit < step.FreeSlots + step.Prefetch ? limit : 0;
            return step with
            {
                Queues = [.. queues.Select(each => each.Queue)],
                FreeSlots = Math.Min(step.FreeSlots, limit),
                Prefetch = limit == int.MaxValue ? step.Prefetch : 0,
                IsThrottled = queues.Length < step.Queues.Count,
            };
        }
    }

    public void WaitForCapacity()
    {
        lock (_windows)
        {
            if (!_hasJobEnded)
                Monitor.Wait(_windows, PollInterval);
        }
    }

    public bool TryStart(string queue)
    {
        lock (_windows)
        {
            if (CapacityOf(queue) == 0)
                return false;
            WindowOf(queue).InFlight++;
            return true;
        }
    }

    public void OnEnded(string queue)
    {
        lock (_windows)
        {
            WindowOf(queue).InFlight--;
            _hasJobEnded = true;
            Monitor.Pulse(_windows);
        }
    }

    public void OnSucceeded(string queue)
    {
        lock (_windows)
        {
            _failures.Remove(queue);
            ConcurrencyWindow window = WindowOf(queue);
            bool wasReduced = window.IsReduced;
            window.Increase();
            if (wasReduced && !window.IsReduced)
                log.WriteLine($"raftqueue: {queue} is at full speed again");
        }
    }

    /// <summary>Records a request that did not succeed.</summary>
    /// <param name="overload">The sign that the endpoint is overloaded or down, or null if only the job is affected.</param>
    public void OnFailed(string queue, TimeSpan duration, string? overload)
    {
        lock (_windows)
        {
            long count = _failures.GetValueOrDefault(queue).Count + 1;
            _failures[queue] = (count, Environment.TickCount64, (long)duration.TotalMilliseconds);
            if (overload is null)
                return;
            ConcurrencyWindow window = WindowOf(queue);
            string before = Describe(window);
            window.Decrease(Environment.TickCount64);
            if (Describe(window) is var after && after != before)
                log.WriteLine($"raftqueue: {queue} slows down to {after} after {overload}");
        }
    }

    private static string Describe(ConcurrencyWindow window) =>
        window.ProbeIntervalMs > 0 ? $"one request every {window.ProbeIntervalMs / 1000.0} s" : $"a concurrency of {window.Size}";

    /// <summary>
    /// A failing queue is leased after the others. In order to recover, it keeps its priority for single requests, which take at
    /// most an equal share of one slot's time.
    /// </summary>
    private Offer OfferOf(string queue, int queueCount)
    {
        string name = QueuesConverter.NameOf(queue);
        (long count, long endedAtMs, long durationMs) = _failures.GetValueOrDefault(name);
        if (count < FailuresBeforeDemotion)
            return new(queue, CapacityOf(name), IsDemoted: false);
        long nextTurnAtMs = endedAtMs + Math.Max(MinDemotionMs, durationMs * (queueCount - 1));
        return WindowOf(name).InFlight > 0 || Environment.TickCount64 < nextTurnAtMs
            ? new(queue, CapacityOf(name), IsDemoted: true)
            : new(queue, Math.Min(1, CapacityOf(name)), IsDemoted: false);
    }

    private int CapacityOf(string queue) => isEndpointDown() ? 0 : WindowOf(queue).CapacityAt(Environment.TickCount64);

    private ConcurrencyWindow WindowOf(string queue) =>
        CollectionsMarshal.GetValueRefOrAddDefault(_windows, queue, out _) ??= new ConcurrencyWindow(concurrency);

    private readonly record struct Offer(string Queue, int Capacity, bool IsDemoted);
}
