using System.Runtime.InteropServices;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// This node's enqueues that wait for capacity in one shard's queues (<c>onFull: wait</c>), in no particular order. Between two
/// checks, no more jobs are released than there was capacity for, so that thousands of waiters do not compete for one free slot.
/// Used on the apply loop.
/// </summary>
internal sealed class WaitingEnqueues(ShardApply apply)
{
    private const long PauseMicroseconds = 10_000;

    private readonly List<WaitingEnqueue> _waiting = [];
    // capacity at the last check, minus the jobs released since
    private readonly Dictionary<byte[], long> _room = new(QueueNameComparer.Instance);
    private long _lookAt;
    private bool _endsWaits;

    public void Add(WaitingEnqueue enqueue)
    {
        if (!TryLetGo(enqueue)) _waiting.Add(enqueue);
    }

    /// <summary>Ends current and future waits promptly, because the node is stopping.</summary>
    public void EndWaits() => _endsWaits = true;

    /// <summary>Releases or expires waiting enqueues. Returns the time of the next check in monotonic microseconds.</summary>
    public long Serve(long nowMicroseconds)
    {
        if (nowMicroseconds >= _lookAt)
        {
            _lookAt = nowMicroseconds + PauseMicroseconds;
            _room.Clear();
            _waiting.RemoveAll(enqueue => TryLetGo(enqueue) || TryEnd(enqueue, nowMicroseconds));
        }

        return _waiting.Count == 0 ? ILoopBody.Never : _lookAt;
    }

    private bool TryLetGo(WaitingEnqueue enqueue)
    {
        ref long room = ref CollectionsMarshal.GetValueRefOrAddDefault(_room, enqueue.Queue, out bool isKnown);
        if (!isKnown) room = apply.Store.RoomIn(enqueue.Queue);
        if (enqueue.Jobs > room) return false;
        room -= enqueue.Jobs;
        enqueue.End(hasRoom: true);
        return true;
    }

    private bool TryEnd(WaitingEnqueue enqueue, long nowMicroseconds)
    {
        if (!_endsWaits && !enqueue.IsOver(nowMicroseconds)) return false;
        enqueue.End(hasRoom: false);
        return true;
    }
}
