using System.Diagnostics.CodeAnalysis;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>Waiting requests ordered by deadline, in monotonic microseconds.</summary>
/// <param name="isCompleted">Returns whether a request has already been completed.</param>
internal sealed class Deadlines<TWaiter>(Func<TWaiter, bool> isCompleted)
    where TWaiter : class
{
    private const int MinCountToPrune = 1024;

    private readonly PriorityQueue<TWaiter, long> _waiters = new();

    /// <summary>The earliest deadline, or <see cref="ILoopBody.Never"/> if no request is waiting.</summary>
    public long Next => _waiters.TryPeek(out _, out long first) ? first : ILoopBody.Never;

    public void Add(TWaiter waiter, long at) => _waiters.Enqueue(waiter, at);

    /// <summary>Dequeues the next request whose deadline has passed, skipping requests that have already completed.</summary>
    public bool TryTake(long now, [NotNullWhen(true)] out TWaiter? waiter)
    {
        while (_waiters.TryPeek(out waiter, out long at) && (at <= now || isCompleted(waiter)))
        {
            _waiters.Dequeue();
            if (!isCompleted(waiter))
                return true;
        }

        waiter = null;
        return false;
    }

    /// <summary>
    /// Removes requests that completed before their deadline, once they greatly outnumber those still waiting.
    /// <paramref name="open"/> is the number still waiting.
    /// </summary>
    public void RemoveCompleted(int open)
    {
        if (_waiters.Count < MinCountToPrune || _waiters.Count < 4 * open)
            return;
        List<(TWaiter, long)> left = [.. _waiters.UnorderedItems.Where(item => !isCompleted(item.Element))];
        _waiters.Clear();
        _waiters.EnqueueRange(left);
    }

    public void Clear() => _waiters.Clear();
}
