using System.Runtime.InteropServices;
using RaftQueue.Client;

namespace RaftQueue.Push;

/// <summary>Keeps the worker within each queue's <see cref="ConcurrencyWindow"/>, and logs its changes. Thread-safe.</summary>
/// <param name="isEndpointDown">While this returns true, no queue has capacity.</param>
internal sealed class QueueThrottle(int concurrency, Func<bool> isEndpointDown, TextWriter log) : IWorkerThrottle
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    // Also the monitor that guards the other fields.
    private readonly Dictionary<string, ConcurrencyWindow> _windows = new(StringComparer.Ordinal);

    // The queues that have failed since the last success of any queue, with the latest last. They are leased after the others,
    // because the retries of a failing queue could otherwise fill every slot.
    private readonly List<string> _failing = [];

    // A lease request has one size for all of its queues, which the smallest capacity limits. The next request therefore goes to
    // the queues that have more capacity than that.
    private int _previousLimit;
    private bool _hasJobEnded;

    public WorkerStep Restrict(WorkerStep step)
    {
        lock (_windows)
        {
            _hasJobEnded = false;
            (string Queue, int Capacity)[] queues =
            [
                .. step
                    .Queues.OrderBy(queue => _failing.IndexOf(QueuesConverter.NameOf(queue)))
                    .Select(queue => (queue, CapacityOf(QueuesConverter.NameOf(queue)))),
            ];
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
            _failing.Clear();
            ConcurrencyWindow window = WindowOf(queue);
            bool wasReduced = window.IsReduced;
            window.Increase();
            if (wasReduced && !window.IsReduced)
                log.WriteLine($"raftqueue: {queue} is at full speed again");
        }
    }

    /// <summary>Records a request that did not succeed.</summary>
    /// <param name="overload">The sign that the endpoint is overloaded or down, or null if only the job is affected.</param>
    public void OnFailed(string queue, string? overload)
    {
        lock (_windows)
        {
            _failing.Remove(queue);
            _failing.Add(queue);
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

    private int CapacityOf(string queue) => isEndpointDown() ? 0 : WindowOf(queue).CapacityAt(Environment.TickCount64);

    private ConcurrencyWindow WindowOf(string queue) =>
        CollectionsMarshal.GetValueRefOrAddDefault(_windows, queue, out _) ??= new ConcurrencyWindow(concurrency);
}
