using System.Runtime.InteropServices;
using RaftQueue.Jobs.Structures;

namespace RaftQueue.Jobs.State;

/// <summary>
/// The usage of one named limit, as stored in its page (little endian). A name that no job needs has no record. A limit with
/// <c>scope: cluster</c> is counted by its home shard, which lends permits to the other shards.
/// </summary>
[StructLayout(LayoutKind.Sequential, Pack = 2)]
internal struct LimitUse
{
    public BlobRef Name;

    /// <summary>Leased jobs of this shard that need the limit, whether or not the name has a setting.</summary>
    public long Running;

    /// <summary>The token bucket's debt at <see cref="DebtAt"/> (see <see cref="RateLimit"/>).</summary>
    public long Debt;
    public long DebtAt;

    /// <summary>The <see cref="StartHistory"/> of the limit's jobs. It exists only if a rate was set.</summary>
    public BlobRef Starts;

    /// <summary>Home shard: permits that other shards hold.</summary>
    public long Lent;

    /// <summary>
    /// Home shard: lent permits that may still start a job. They count against the rate until they are reported.
    /// </summary>
    public long Unreported;

    /// <summary>Other shards: permits held, and when the last one arrived.</summary>
    public long Borrowed;
    public long BorrowedAt;

    /// <summary>
    /// Other shards: borrowed permits that no job has used. Never exceeds the borrowed permits minus the running jobs.
    /// </summary>
    public long Spare;

    /// <summary>Other shards: permits used since the last report to the home shard.</summary>
    public long Started;

    /// <summary>Other shards: the number of spare permits that the next report should aim for.</summary>
    public long Wanted;

    /// <summary>Other shards: permits requested and not yet received, and the time of the request or its last response.</summary>
    public long Requested;
    public long RequestedAt;

    /// <summary>The queue or shard that was offered permits last, for round-robin fairness.</summary>
    public long LastOffered;

    /// <summary>When the limit's timer fires; 0 for none.</summary>
    public long TimerAt;

    public PermitClaim Claim;

    /// <summary>Other shards: the home shard has not yet responded to the request, not even with zero permits.</summary>
    public bool AwaitsResponse;

    /// <summary>
    /// Other shards: a lease request found the shard without permits. Those that arrive after the first response are kept for the
    /// next request.
    /// </summary>
    public bool AwaitsWorker;
}
