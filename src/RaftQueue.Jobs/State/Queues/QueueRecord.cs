using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using RaftQueue.Jobs.Structures;

namespace RaftQueue.Jobs.State;

/// <summary>
/// The layout (little endian) of the queue's fields, which follow the tree headers in its page. New fields must be appended.
/// </summary>
[StructLayout(LayoutKind.Sequential, Pack = 1)]
internal struct QueueRecord
{
    public StateCounts Counts;
    public long EnqueuedTotal;
    public long SucceededTotal;
    public long FailedTotal;

    /// <summary>
    /// The ready jobs, by priority, except those that a worker has released, that have named limits, or that are in a subqueue's
    /// backlog.
    /// </summary>
    public ReadyLists Ready;

    /// <summary>Succeeded and cancelled jobs in the order in which they finished.</summary>
    public JobList Finished;

    /// <summary>Dead jobs in the order in which they died.</summary>
    public JobList Dead;

    /// <summary>The encoded settings map, or none if nothing is set.</summary>
    public BlobRef Settings;

    /// <summary>
    /// The number of unique keys that are still reserved although their jobs have been removed, because the keys' deduplication
    /// windows have not ended, and of the queue's <see cref="DeduplicationKeys"/>.
    /// </summary>
    public long HeldKeys;

    /// <summary>Whether a timer is set to evict the jobs that exceed <c>keepFinished</c>.</summary>
    public bool Trimming;

    public bool Paused;

    /// <summary>
    /// How much of the queue's <c>rate</c> token bucket was consumed and not yet refilled at <see cref="DebtAt"/> (see
    /// <see cref="RateLimit"/>).
    /// </summary>
    public long Debt;
    public long DebtAt;

    /// <summary>
    /// The time at which the queue's rate limit next allows a job to start, for which a timer is set. It is 0 while the rate
    /// limit allows a start now.
    /// </summary>
    public long PermitAt;

    /// <summary>
    /// The last arrival number (turn) given to a job that joined a subqueue or the wait list of a group or limit. It keeps them
    /// in FIFO order.
    /// </summary>
    public long LastTurn;

    /// <summary>
    /// Whether a timer is unblocking waiting jobs, group by group, after the queue's group concurrency was raised.
    /// <c>AdmittedThrough</c> is the number of the last group that the timer has processed.
    /// </summary>
    public bool IsAdmitting;
    public long AdmittedThrough;

    /// <summary>Leased jobs in the order in which they were leased.</summary>
    public JobList Leased;

    /// <summary>Jobs that are blocked on their dependencies, an event or a predecessor.</summary>
    public JobList Dependent;

    /// <summary>The number of ready jobs with named limits.</summary>
    public long ReadyLimited;

    /// <summary>Whether a schedule or another queue has stopped naming this queue (see <see cref="NamedQueues"/>).</summary>
    public bool WasNamed;

    /// <summary>The number of ready jobs in the queue's <see cref="Subqueues"/>.</summary>
    public long JobsInSubqueues;

    /// <summary>Whether the queue has ever had a job with a <see cref="JobSpec.UnorderedGroup"/>.</summary>
    public bool HasUnorderedGroups;

    /// <summary>The bytes that the queue's jobs store, in any state (see <see cref="QueueBytes"/>).</summary>
    public long JobBytes;

    /// <summary>
    /// The succeeded and cancelled external jobs that have a unique window, the jobs that were created as cancelled, and those
    /// with unread messages. They are not in <see cref="Finished"/>, because only their retention time may remove them.
    /// </summary>
    public JobList KeptEvents;
    public long KeptEventCount;

    /// <summary>The part of <see cref="JobBytes"/> that succeeded jobs store, apart from their dependencies.</summary>
    public long HistoryBytes;

    /// <summary>The number of groups that wait at a dead job.</summary>
    public long HeldGroups;

    public long JobsWithUnreadMessages;

    /// <summary>Whether the queue stays when it is empty (see <see cref="EnqueueCommand.RequiresQueue"/>).</summary>
    public bool IsPermanent;

    [InlineArray(QueueState.Priorities)]
    public struct ReadyLists
    {
        private JobList _first;
    }
}
