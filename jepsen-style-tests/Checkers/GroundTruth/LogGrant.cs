using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Checkers;

/// <summary>
/// A lease as recorded in the log, whether or not a client received it. Timestamps are cluster time in Unix ms.
/// </summary>
public sealed class LogGrant
{
    public required JobId Job { get; init; }

    public required ulong Fence { get; init; }

    public required LogIndex Index { get; init; }

    public required long StampMs { get; init; }

    public required string Worker { get; init; }

    /// <summary>
    /// The incarnation (data directory id) of the node that sent the lease request. <c>Number</c> is that node's sequence number
    /// for the request.
    /// </summary>
    public required Incarnation Origin { get; init; }

    public required ulong Number { get; init; }

    /// <summary>The job's due time in Unix ms.</summary>
    public required long RunAtMs { get; init; }

    /// <summary>The id of the job's queue within the shard. A queue that is deleted and recreated gets a new id.</summary>
    public int Queue { get; init; }

    /// <summary>The queue's rate limit at the time of the grant.</summary>
    public (long Permits, long PerMs)? Rate { get; init; }

    /// <summary>The client call that requested the lease, or null if the request is not in the history.</summary>
    public Operation? Call { get; init; }

    /// <summary>
    /// What last ended the lease: the name of a call, such as "ack", or a cause, such as "revoke" or "expiry". It remains
    /// "expiry" even if the worker revived the expired lease by extending it. Null if the lease has not ended.
    /// </summary>
    public string? EndedBy { get; set; }

    /// <summary>
    /// Whether the lease expired, even if the worker still used its token afterwards, for example to extend it.
    /// </summary>
    public bool HadExpired { get; set; }

    /// <summary>
    /// The log index at which the lease first ended. If the lease expired, this remains the index of the expiry even if the
    /// worker uses its token afterwards.
    /// </summary>
    public LogIndex EndIndex { get; set; }

    public long EndStampMs { get; set; }

    public override string ToString() => $"lease {Fence} of {Job} by {Worker} at {Index}, ended by {EndedBy} at {EndIndex}";
}
