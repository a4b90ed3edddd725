using System.Runtime.InteropServices;
using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// The enqueue requests on this node that wait for capacity in one shard's full queues (<c>onFull: wait</c>), in no particular
/// order. Free capacity is checked periodically, and only as many jobs as fit may proceed until the next check, so that thousands
/// of requests do not compete for one free slot. Used on the apply loop.
/// </summary>
internal sealed class WaitingEnqueues(ShardApply apply)
{
    private const long CheckIntervalMicroseconds = 10_000;

    private readonly List<WaitingEnqueue> _waiting = [];

    // per queue, the free capacity at the last check, minus the jobs of the enqueues that were allowed to proceed since
    private readonly Dictionary<byte[], long> _capacity = new(new NameComparer());
    private long _checkAt;
    private bool _endsWaits;

    public void Add(WaitingEnqueue enqueue)
    {
        if (!TryRelease(enqueue))
            _waiting.Add(enqueue);
    }

    /// <summary>Ends current and future waits promptly, because the node is stopping.</summary>
    public void EndWaits() => _endsWaits = true;

    /// <summary>
    /// Lets waiting enqueues proceed if their queue has capacity, and ends those whose wait has expired. Returns the time of the
    /// next check in monotonic microseconds.
    /// </summary>
    public long Serve(long nowMicroseconds)
    {
        if (nowMicroseconds >= _checkAt)
        {
            _checkAt = nowMicroseconds + CheckIntervalMicroseconds;
            _capacity.Clear();
            _waiting.RemoveAll(enqueue => TryRelease(enqueue) || TryEnd(enqueue, nowMicroseconds));
        }

        return _waiting.Count == 0 ? ILoopBody.Never : _checkAt;
    }

    private bool TryRelease(WaitingEnqueue enqueue)
    {
        ref long capacity = ref CollectionsMarshal.GetValueRefOrAddDefault(_capacity, enqueue.Queue, out bool isKnown);
        if (!isKnown)
            capacity = apply.Store.FreeCapacity(enqueue.Queue);
        if (enqueue.Jobs > capacity)
            return false;
        capacity -= enqueue.Jobs;
        enqueue.Finish(hasCapacity: true);
        return true;
    }

    private bool TryEnd(WaitingEnqueue enqueue, long nowMicroseconds)
    {
        if (!_endsWaits && !enqueue.HasExpired(nowMicroseconds))
            return false;
        enqueue.Finish(hasCapacity: false);
        return true;
    }
}
