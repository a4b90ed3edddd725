using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>A long-polling lease request that the leader keeps open until jobs are available or its wait ends.</summary>
internal sealed partial class LeaseWaiter
{
    private const int OwnBytes = 400;
    private const int NodeBytes = 56;
    private const int KeyBytes = 200;

    public required NodeId OriginNode { get; init; }

    public required Incarnation Origin { get; init; }

    public required ulong Number { get; init; }

    /// <summary>The number of requests that reached this shard's wait lists before this one.</summary>
    public required long Arrival { get; init; }

    public required ReadOnlyMemory<byte> Body { get; init; }

    /// <summary>The request's linked list node in the wait list of each of its queues, in order of preference.</summary>
    public required LinkedListNode<LeaseWaiter>[] QueueNodes { get; init; }

    /// <inheritdoc cref="PendingRequest.ShareName"/>
    public string? ShareName { get; init; }

    public required int MaxJobs { get; init; }

    public required long PullAheadMs { get; init; }

    /// <summary>The idempotency key, or null. A request with a key may be a retry of one that was already granted.</summary>
    public required UInt128? Key { get; init; }

    public required long WaitUntilMicroseconds { get; init; }

    /// <summary>Whether the request had no time left to wait when it arrived, as with <c>waitMs: 0</c>.</summary>
    public required bool IsImmediate { get; init; }

    /// <summary>
    /// While this request's lease command is proposed but not yet applied, the queue from which it is expected to lease jobs.
    /// </summary>
    public WaitingQueue? InFlightQueue { get; set; }

    /// <summary>
    /// This lease request's node in the linked list of waiting requests that accept jobs before their due time
    /// (<c>pullAheadMs</c>), or null if the request accepts only due jobs.
    /// </summary>
    public LinkedListNode<LeaseWaiter>? PullAheadNode { get; set; }

    /// <summary>
    /// The request's linked list node among the requests with the same idempotency key, or null if it has no key.
    /// </summary>
    public LinkedListNode<LeaseWaiter>? KeyNode { get; set; }

    /// <summary>The approximate memory used by the request, excluding its queues.</summary>
    public int Bytes => OwnBytes + Body.Length + (QueueNodes.Length * NodeBytes) + (Key is null ? 0 : KeyBytes);

    /// <summary>
    /// The time until which an expired request keeps waiting for another shard to provide the permits that its jobs need under a
    /// shared rate or concurrency limit. Null if the request has not waited for permits yet.
    /// </summary>
    public long? PermitDeadlineMicroseconds { get; set; }

    public WaitingQueue QueueAt(int index) => (WaitingQueue)QueueNodes[index].List!;
}

/// <summary>
/// The lease requests that wait for jobs of one queue, in arrival order. Each request holds its list nodes, so removal takes
/// constant time.
/// </summary>
/// <param name="name">The queue name in UTF-8.</param>
internal sealed class WaitingQueue(byte[] name) : LinkedList<LeaseWaiter>
{
    /// <summary>The memory used by an instance, excluding its name, in bytes.</summary>
    public const int Bytes = 200;

    public byte[] Name => name;

    /// <summary>
    /// The number of this queue's jobs that proposed but unapplied lease commands expect to take. They may lease fewer or
    /// different jobs.
    /// </summary>
    public long InFlightJobs { get; set; }
}
