using System.Runtime.InteropServices;
using RaftQueue.Jobs.Structures;

namespace RaftQueue.Jobs;

/// <summary>The page layout (little endian) of a purge, redrive or bulk change.</summary>
[StructLayout(LayoutKind.Sequential, Pack = 2, Size = RecordSize)]
internal struct OperationRecord
{
    public const int RecordSize = 136;

    /// <summary>The space of a record in its page.</summary>
    public const int StoredBytes = 136;

    private const byte HasPositionBit = 1;
    private const byte ScansGroupBit = 2;

    public ulong Number;

    /// <summary>The sequence of the newest job when the operation was accepted. Later jobs are not affected.</summary>
    public ulong Through;
    public long Matched;
    public long Changed;
    public long Skipped;

    /// <summary>
    /// For a move to another shard, the number of the last message sent; otherwise 0. Moved jobs arrive in order, so all have
    /// arrived once this message is confirmed.
    /// </summary>
    public ulong LastMessage;

    /// <summary>Page number of the queue; 0 for a bulk change of all queues.</summary>
    public uint Queue;

    /// <summary>The command that started the operation, or <see cref="CommandType.StopMove"/> for a stopped move.</summary>
    public CommandType Type;
    public BulkAction Action;
    public OperationPhase Phase;

    /// <summary>The slot of the next running operation in round-robin order, or 0 if there is none.</summary>
    public UInt48 Next;

    /// <summary>When the finished operation's record is removed, or 0 while it is running.</summary>
    public UInt48 RetainUntil;

    /// <summary>
    /// The record <c>[ target|nil, filter, allowedTargets? ]</c>, with the target queue of a move, a <see cref="JobFilter"/>
    /// and the caller's <see cref="QueuePatterns"/>. Freed when the operation ends.
    /// </summary>
    public BlobRef Arguments;

    /// <summary>
    /// The page that holds the header of the <see cref="JobSelection"/>, the set of jobs that the operation has yet to process.
    /// Freed when the operation ends.
    /// </summary>
    public uint SelectionPage;

    /// <summary>
    /// The queue that the operation is scanning, identified by its slot in the shard's queue table. It is 0 before the scan
    /// reaches the first queue.
    /// </summary>
    public UInt48 ScannedQueue;

    /// <summary>The tree or list of <see cref="ScannedQueue"/> that is being scanned.</summary>
    public OperationStage Stage;
    private byte _scanFlags;

    /// <summary>
    /// When the bulk operation scans a time-ordered tree of jobs, the time key of the last job examined. The scan resumes after
    /// that job. For a tree of children, this and the next field instead hold a <see cref="TreeLinks.Cursor"/>.
    /// </summary>
    public UInt48 AfterTime;
    public ulong AfterSequence;

    /// <summary>
    /// When scanning a list, the slot of the next job to examine, or 0 at the end. In a tree whose keys are not unique, the slot
    /// of the last job examined.
    /// </summary>
    public UInt48 Cursor;

    /// <summary>
    /// The number of jobs in the bulk operation's queues that were added or changed state since the operation last scanned for
    /// matching jobs. Each may now be in a part that has not been scanned yet, which adds to the remaining work.
    /// </summary>
    public int Arrivals;

    /// <summary>The <see cref="CurrentCaller.QueuesHash"/> of the caller, toward whose share the operation counts.</summary>
    public ulong CallerHash;

    private long _roomPlusOne;

    /// <summary>For a tree, the number of <see cref="CancelEventsCommand"/> messages that have not been delivered.</summary>
    public int PendingMessages;

    /// <summary>The slot of the operation's <see cref="SkipCounts"/>, or 0 until it records a reason.</summary>
    public uint SkipCountsSlot;

    /// <summary>
    /// For a move to another shard, the bytes that its target's quotas had left when it began, minus those that it has sent. Null
    /// if none applied. The usage in that shard cannot serve, because it lags behind the move.
    /// </summary>
    public long? RoomBytes
    {
        readonly get => _roomPlusOne == 0 ? null : _roomPlusOne - 1;
        set => _roomPlusOne = value is { } bytes ? Math.Max(0, bytes) + 1 : 0;
    }

    /// <summary>
    /// Whether the bulk operation has started to scan its current list or tree of jobs, so that <see cref="AfterSequence"/> and
    /// <see cref="Cursor"/> are valid.
    /// </summary>
    public bool HasPosition
    {
        readonly get => (_scanFlags & HasPositionBit) != 0;
        set => _scanFlags = (byte)(value ? _scanFlags | HasPositionBit : _scanFlags & ~HasPositionBit);
    }

    /// <summary>
    /// Whether the scan of <see cref="ScannedQueue"/> visits only the filter's group among the jobs that groups track. It is
    /// decided when that scan begins, because the cluster version and the queue can change during it.
    /// </summary>
    public bool ScansGroup
    {
        readonly get => (_scanFlags & ScansGroupBit) != 0;
        set => _scanFlags = (byte)(value ? _scanFlags | ScansGroupBit : _scanFlags & ~ScansGroupBit);
    }

    /// <summary>
    /// The position after which the operation resumes its scan, just past the last job that it examined. Used only for jobs that
    /// are stored in a sorted tree rather than a list.
    /// </summary>
    public readonly TreeEntry Position => new(AfterTime, (long)AfterSequence, Cursor != 0 ? Cursor : TreeEntry.MaxValue);

    /// <summary>
    /// Whether the operation cancels or deletes unfinished jobs. Such an operation must process a matching job before anything
    /// else can lease or change it.
    /// </summary>
    public readonly bool ClaimsJobs => Action == BulkAction.Cancel || Type is CommandType.Purge or CommandType.DeleteQueue;

    /// <summary>Whether the operation ignores the job even if it matches the filter, because it cannot be cancelled.</summary>
    public readonly bool Ignores(in JobRecord job) => Action == BulkAction.Cancel && !job.IsCancellable;

    public readonly bool IncludesQueue(uint queue) => Queue == 0 || Queue == queue;

    /// <summary>Whether the job is in one of the operation's queues and was enqueued before the operation was accepted.</summary>
    public readonly bool Covers(in JobRecord job) => job.Sequence <= Through && IncludesQueue(job.Queue);
}
