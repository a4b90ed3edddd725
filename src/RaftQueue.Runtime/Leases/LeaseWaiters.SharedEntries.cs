using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// Proposes lease commands for jobs that an unapplied command is expected to make available (see <see cref="SharedEntry"/>). A
/// wrong guess is harmless, because a request whose command gets no jobs keeps its position and never completes for that reason.
/// </summary>
internal sealed partial class LeaseWaiters
{
    private readonly int[] _queuesByHash = new int[1024];
    private readonly Queue<(LeaseWaiter Waiter, LogIndex Index)> _yielding = new();

    /// <summary>Returns whether a request may be waiting for the queue. This is a hint that any thread can read.</summary>
    public bool MayAwait(ReadOnlySpan<byte> queue) => Volatile.Read(ref QueuesLike(queue)) > 0;

    /// <summary>Proposes the request that is next in line for a job that is being enqueued.</summary>
    public void FollowEnqueue(byte[] queueName)
    {
        if (_byQueue.TryGetValue(queueName, out WaitingQueue? queue) && apply.Store.CouldLeaseNewJob(queueName))
            ProposeNext(queue);
    }

    private void FollowOutcomes(LeaseWaiter waiter, PendingOutcomes outcomes)
    {
        if (outcomes.Bodies.Exists(body => apply.Store.Permits.FreesContendedPermit(body.Span)))
        {
            // A lease directly after the outcomes would take their permits back every time, and starve the other jobs.
            waiter.MoveTo(WaitPhase.Yielding);
            _yielding.Enqueue((waiter, outcomes.Index));
            _byDeadline.Add(waiter, node.Clock.MonotonicMicroseconds + MaxPermitWaitMicroseconds);
            return;
        }

        BeginWait(waiter);
        if (!waiter.InFlight && Array.Find(waiter.QueueNodes, at => apply.Store.HasBacklog(QueueOf(at).Name)) is { } backlog)
            ProposeNext(QueueOf(backlog));
    }

    /// <summary>Runs after the woken requests have been proposed, so that those precede the yielding ones.</summary>
    private void EndYields()
    {
        while (_yielding.TryPeek(out (LeaseWaiter Waiter, LogIndex Index) first))
        {
            if (first.Waiter is { IsCompleted: false, IsYielding: true })
            {
                if (apply.Store.AppliedIndex < first.Index)
                    return;
                first.Waiter.MoveTo(WaitPhase.Open);
                BeginWait(first.Waiter);
            }

            _yielding.Dequeue();
        }
    }

    /// <summary>A large command is not worth a guess, and later requests must not overtake it.</summary>
    private void ProposeNext(WaitingQueue queue)
    {
        LeaseWaiter? next = queue.FirstOrDefault(static each => !each.InFlight && !each.HasExpired && !each.AwaitsPermits);
        if (next is { IsYielding: false, Body.Length: <= ManyQueuesBytes })
            Propose(next, queue);
    }

    private ref int QueuesLike(ReadOnlySpan<byte> name) => ref _queuesByHash[Crc32C.Compute(name) % _queuesByHash.Length];
}
