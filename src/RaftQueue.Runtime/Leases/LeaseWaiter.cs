using System.Diagnostics.CodeAnalysis;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>A lease request that waits on the leader.</summary>
internal sealed class LeaseWaiter
{
    private const int OwnBytes = 400;
    private const int PlaceBytes = 56;
    private const int KeyBytes = 200;

    public required NodeId OriginNode { get; init; }

    public required Incarnation Origin { get; init; }

    public required ulong Number { get; init; }

    public required ReadOnlyMemory<byte> Body { get; init; }

    /// <summary>One in each of its queues, in the order of its wishes.</summary>
    public required LinkedListNode<LeaseWaiter>[] Places { get; init; }

    public required int MaxJobs { get; init; }

    public required long PullAheadMs { get; init; }

    /// <summary>Its idempotency key: it may be the repeat of one that was granted. Null for none.</summary>
    public required UInt128? Key { get; init; }

    public required long WaitUntilMicroseconds { get; init; }

    /// <summary>Its lease command is on its way through the log.</summary>
    public bool InFlight { get; set; }

    /// <summary>The queue whose jobs it counts on while in flight.</summary>
    public WaitingQueue? InFlightQueue { get; set; }

    /// <summary>Among those that pull jobs ahead of their time.</summary>
    public LinkedListNode<LeaseWaiter>? PlaceAhead { get; set; }

    /// <summary>Among those with the same idempotency key.</summary>
    public LinkedListNode<LeaseWaiter>? PlaceOfKey { get; set; }

    /// <summary>About what it takes in memory, its queues' own not counted.</summary>
    public int Bytes => OwnBytes + Body.Length + (Places.Length * PlaceBytes) + (Key is null ? 0 : KeyBytes);

    /// <summary>A confirmation round for its empty answer is under way.</summary>
    public bool Confirming { get; set; }

    /// <summary>Its wait was over while its command was under way: should that come back empty, it is answered.</summary>
    public bool IsDue { get; set; }

    /// <summary>
    /// Until when its empty response may be delayed for permits from another shard; null before the first delay.
    /// </summary>
    public long? PermitDeadlineMicroseconds { get; set; }

    /// <summary>Its caller is gone, and its command is still under way.</summary>
    public bool IsCancelled { get; set; }

    /// <summary>Answered or forgotten.</summary>
    public bool IsOver { get; set; }
}

/// <summary>The lease requests that wait for jobs of one queue, in order of arrival. Each keeps its places, so that leaving costs the same however many wait.</summary>
/// <param name="name">The queue's, in UTF-8.</param>
internal sealed class WaitingQueue(byte[] name) : LinkedList<LeaseWaiter>
{
    /// <summary>What one takes beside its name, in bytes.</summary>
    public const int Bytes = 200;

    public byte[] Name => name;

    /// <summary>Jobs that commands under way count on. They may take fewer, or others.</summary>
    public long InFlightJobs { get; set; }
}

/// <summary>Queue names as bytes, found by a span of them.</summary>
internal sealed class QueueNameComparer : IEqualityComparer<byte[]>, IAlternateEqualityComparer<ReadOnlySpan<byte>, byte[]>
{
    public static readonly QueueNameComparer Instance = new();

    public bool Equals(byte[]? left, byte[]? right) => left.AsSpan().SequenceEqual(right);

    public int GetHashCode([DisallowNull] byte[] name) => GetHashCode(name.AsSpan());

    public bool Equals(ReadOnlySpan<byte> name, byte[] other) => name.SequenceEqual(other);

    public int GetHashCode(ReadOnlySpan<byte> name) => (int)Crc32C.Compute(name);

    public byte[] Create(ReadOnlySpan<byte> name) => name.ToArray();
}
