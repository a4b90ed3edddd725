using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// An enqueue whose command is held back until the local state shows capacity in the queue. It completes with
/// <c>ReadOutcome.Found</c> set if there is capacity or the command needs none. Used on the apply loop.
/// </summary>
internal sealed class WaitingEnqueue(
    ShardId shard,
    byte[] queue,
    ReadOnlyMemory<byte> command,
    long arrivedMicroseconds,
    long waitUntilMicroseconds,
    TaskCompletionSource<ReadOutcome> completion,
    CancellationToken callerGone
) : PendingUserRead(shard, arrivedMicroseconds, completion)
{
    /// <summary>The queue name in UTF-8.</summary>
    public byte[] Queue => queue;

    /// <summary>
    /// The number of jobs for which the queue must have capacity before the enqueue can proceed. A job that duplicates an
    /// existing job's unique key does not count.
    /// </summary>
    public int Jobs { get; private set; }

    public override void Execute(ShardApply apply)
    {
        Jobs = apply.Store.RequiredCapacity(command.Span);
        if (Jobs > 0)
            apply.Enqueues.Add(this);
        else
            Finish(hasCapacity: true);
    }

    public bool HasExpired(long nowMicroseconds) =>
        nowMicroseconds >= waitUntilMicroseconds || callerGone.IsCancellationRequested;

    public void Finish(bool hasCapacity) => Complete(new ReadOutcome(true, hasCapacity, Shard, default, default));
}
