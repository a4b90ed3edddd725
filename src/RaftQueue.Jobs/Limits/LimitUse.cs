using System.Runtime.InteropServices;
using RaftQueue.Jobs.Structures;

namespace RaftQueue.Jobs;

/// <summary>
/// The usage of one named limit, as stored in its page (little endian). A name that no job needs has no record. A limit with
/// <c>scope: cluster</c> is counted by its home shard, which lends permits to the other shards.
/// </summary>
[StructLayout(LayoutKind.Sequential, Pack = 2)]
internal struct LimitUse
{
    /// <summary>The space of a record in its page. The bytes after the last field are zero and reserved for new fields.</summary>
    public const int StoredBytes = 176;

    public BlobRef Name;

    /// <summary>
    /// The number of leased jobs in this shard that need the limit. They are counted even if the limit is not configured.
    /// </summary>
    public long Running;

    /// <summary>
    /// How much of the rate's token bucket was consumed and not yet refilled at <see cref="DebtAt"/> (see
    /// <see cref="RateLimit"/>).
    /// </summary>
    public long Debt;
    public long DebtAt;

    /// <summary>
    /// The <see cref="StartHistory"/> that records when jobs under this limit recently started, to enforce the limit's rate. It
    /// exists only if a rate was set.
    /// </summary>
    public BlobRef Starts;

    /// <summary>On the limit's home shard, the number of permits that are lent to other shards.</summary>
    public long Lent;

    /// <summary>
    /// On the shard that manages the limit, the number of permits lent to other shards whose use has not been reported yet. They
    /// count against the rate, because each may still start a job.
    /// </summary>
    public long Unreported;

    /// <summary>
    /// On a borrowing shard, the number of permits received from the limit's home shard and not yet returned.
    /// <see cref="BorrowedAt"/> is when the last one arrived.
    /// </summary>
    public long Borrowed;
    public long BorrowedAt;

    /// <summary>
    /// On a shard that borrows permits from the shard that manages the limit, the number of borrowed permits that no job has
    /// used. It never exceeds <see cref="Borrowed"/> minus <see cref="Running"/>.
    /// </summary>
    public long Spare;

    /// <summary>
    /// On a shard that borrows permits for a cluster-wide limit, the number used to start jobs since the last report to the shard
    /// that manages the limit.
    /// </summary>
    public long Started;

    /// <summary>
    /// On a borrowing shard, the desired number of unused permits. The next report to the limit's home shard requests any
    /// shortfall.
    /// </summary>
    public long Wanted;

    /// <summary>
    /// On a shard that borrows permits from the shard that manages the limit, the number of permits requested and not yet
    /// received. <see cref="RequestedAt"/> is the time of the request or of its last response.
    /// </summary>
    public long Requested;
    public long RequestedAt;

    /// <summary>The queue or shard that was offered permits last, for round-robin fairness.</summary>
    public long LastOffered;

    /// <summary>The time at which a timer next rechecks this limit, in Unix ms, or 0 if no timer is set.</summary>
    public long TimerAt;

    public PermitClaim Claim;

    /// <summary>
    /// On a borrowing shard, whether the limit's home shard has yet to respond to the request for permits. A grant of zero
    /// permits counts as a response.
    /// </summary>
    public bool AwaitsResponse;

    /// <summary>
    /// The number of the name of the queue whose turn it is (see <see cref="ReserveTurnCommand"/>), and when the turn ends in
    /// Unix ms. Both are 0 if there is no turn.
    /// </summary>
    public long TurnQueue;
    public long TurnUntilMs;
}
