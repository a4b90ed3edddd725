using System.Runtime.InteropServices;
using RaftQueue.Jobs.Structures;

namespace RaftQueue.Jobs.State;

/// <summary>
/// The page layout (little endian) of the fixed-size part of a job. Callers load a copy, modify it and save it. At most one copy
/// of a job may be in use. Do not keep a copy while adding other jobs to a linked list or removing them, because that can change
/// this job's stored links. A scheduled job is stored without the fields that are zero (see <see cref="PackedRecord"/>).
/// </summary>
[StructLayout(LayoutKind.Sequential, Pack = 2, Size = RecordSize)]
internal struct JobRecord
{
    public const int RecordSize = 96;

    public const ulong MaxInlineOwner = ~InlineOwnerTag;

    private const ulong InlineOwnerTag = 3UL << 62; // no BlobRef has both of these bits
    private const byte LimitedBit = 0x80;
    private const byte BorrowsGroupSlotBit = 0x40;
    private const byte PriorityMask = 0x0f;
    private const byte HighSettingsMask = 0x30;
    private const byte ReplayedBit = 0x10;
    private const byte StateMask = 0x07;
    private const byte OutdatedBit = 0x08;
    private const byte ReplacementBit = 0x10;
    private const byte AwaitsPredecessorBit = 0x20;
    private const byte KeepsPlaceBit = 0x40;
    private const byte UnreadMessagesBit = 0x80;
    private const int ReasonBits = 3;
    private const int ReasonMask = (1 << ReasonBits) - 1;

    /// <summary>The offset of <see cref="Previous"/>, used to relink a neighbor in place.</summary>
    public const int PreviousOffset = 50;

    /// <summary>The offset of <see cref="Next"/>.</summary>
    public const int NextOffset = 56;

    public ulong Sequence;

    /// <summary>The page number of the job's queue, which serves as the queue's id.</summary>
    public uint Queue;
    private byte _state;
    private byte _priority;
    public JobFlags Flags;
    public uint Version;

    /// <summary>The number of attempts since the job was enqueued, rescheduled or explicitly retried.</summary>
    public uint Attempt;
    public uint MaxAttempts;
    public uint Runs;
    public UInt48 CreatedAt;
    public UInt48 RunAt;

    /// <summary>
    /// A time whose meaning depends on the state. For an unstarted job with <see cref="JobFlags.Expires"/> it is the deadline;
    /// for a leased job, the end of the lease; for a finished job, the end of its retention; and for a job that waits while the
    /// token of its last lease is still valid, the previous <see cref="RunAt"/>.
    /// </summary>
    public UInt48 Time;

    /// <summary>
    /// For a ready, leased or finished job, the slot of the previous job in that state's linked list, or 0 at the head. For a job
    /// in the wait list of a group or of named limits, or in a subqueue's backlog, the field instead holds the arrival number
    /// that orders that list.
    /// </summary>
    public UInt48 Previous;

    /// <summary>
    /// The slot of the next job in the linked list, or 0 at the tail. For a subqueue's head that has named limits, the field
    /// instead holds the time at which the job joined their wait list, or 0 if it joined when it became due. For a job in
    /// the wait list of a group, it holds the time at which the job joined that list.
    /// </summary>
    public UInt48 Next;
    private byte _lastLease;
    private byte _reasonAndSettings;
    public BlobRef Payload;
    private ulong _rareOrOwner;

    /// <summary>
    /// The job's attempt history, progress and result (see <see cref="RunData"/>). None until the job is first leased or
    /// finishes.
    /// </summary>
    public BlobRef Run;

    /// <summary>The fencing token of the last lease, or 0 if the job was never leased.</summary>
    public ulong Fence;

    /// <summary>
    /// The optional fields that few jobs have (see <see cref="RareFields"/>). Setting it clears the inline owner.
    /// </summary>
    public BlobRef Rare
    {
        readonly get => _rareOrOwner >= InlineOwnerTag ? BlobRef.None : new BlobRef(_rareOrOwner);
        set => _rareOrOwner = value.Value;
    }

    /// <summary>
    /// The job's <see cref="RareFields.Owner"/> if it has no other rare field, or 0. It is stored in place of <see cref="Rare"/>,
    /// because a blob for the owner alone slowed down batches of plain jobs by 8%.
    /// </summary>
    public ulong InlineOwner
    {
        readonly get => _rareOrOwner >= InlineOwnerTag ? _rareOrOwner & MaxInlineOwner : 0;
        set => _rareOrOwner = value == 0 ? 0 : InlineOwnerTag | value;
    }

    public JobState State
    {
        readonly get => (JobState)(_state & StateMask);
        set => _state = (byte)((_state & ~StateMask) | (int)value);
    }

    /// <summary>Whether the job was enqueued or changed by <c>onConflict: replace</c> (see <see cref="KeyLines"/>).</summary>
    public bool IsReplacement
    {
        readonly get => (_state & ReplacementBit) != 0;
        set => SetStateBit(ReplacementBit, value);
    }

    /// <summary>Whether the job is a dead replacement, and a later one has succeeded. Only a retry by id runs it again.</summary>
    public bool IsOutdated
    {
        readonly get => (_state & OutdatedBit) != 0;
        set => SetStateBit(OutdatedBit, value);
    }

    /// <summary>Whether the job is blocked until the earlier jobs with its unique key have finished.</summary>
    public bool AwaitsPredecessor
    {
        readonly get => (_state & AwaitsPredecessorBit) != 0;
        set => SetStateBit(AwaitsPredecessorBit, value);
    }

    /// <summary>
    /// Whether the job precedes the later jobs of its group (see <see cref="GroupPlaces"/>). It must not change while the job is
    /// in its group's wait list.
    /// </summary>
    public bool KeepsPlace
    {
        readonly get => (_state & KeepsPlaceBit) != 0;
        set => SetStateBit(KeepsPlaceBit, value);
    }

    /// <summary>Whether the job has succeeded without reading all its messages.</summary>
    public bool HasUnreadMessages
    {
        readonly get => (_state & UnreadMessagesBit) != 0;
        set => SetStateBit(UnreadMessagesBit, value);
    }

    /// <summary>Whether the job is dead, and its group waits for it (<c>onDead: hold</c>).</summary>
    public readonly bool HoldsGroup => State == JobState.Dead && Has(JobFlags.HasGroupSlot);

    /// <summary>Whether the job is blocked on its dependencies.</summary>
    public readonly bool AwaitsDependencies => State == JobState.Blocked && Reason == JobReason.AwaitsDependencies;

    /// <summary>Whether the job is external and has not finished.</summary>
    public readonly bool AwaitsEvent => State == JobState.Blocked && Reason == JobReason.External;

    /// <summary>Whether the job is external and its event reported an error. Only a retry by id may undo that decision.</summary>
    public readonly bool WasCompletedWithError => State == JobState.Dead && Reason == JobReason.External;

    /// <summary>Whether the job is in <see cref="QueueRecord.Dependent"/>. Any other blocked job waits for its group.</summary>
    public readonly bool IsAwaiting => AwaitsDependencies || AwaitsEvent || AwaitsPredecessor;

    /// <summary>Whether the job is in a linked list. It is also true in a subqueue's backlog, where the next link is 0.</summary>
    public readonly bool HasLinks =>
        State == JobState.Ready
            ? !IsLimited && !Has(JobFlags.Returned)
            : State == JobState.Leased || IsAwaiting || State.IsFinished();

    /// <summary>Whether the job is neither leased, finished nor external.</summary>
    public readonly bool WaitsToRun => State is JobState.Scheduled or JobState.Ready or JobState.Blocked && !AwaitsEvent;

    /// <summary>
    /// Whether the job has inherited its parent's cancellation request and has not been retried. Any other job receives such a
    /// request only while it is leased.
    /// </summary>
    public readonly bool WasCreatedCancelled => Has(JobFlags.CancelRequested) && Fence == 0;

    /// <summary>Whether the job died or was cancelled because a dependency did.</summary>
    public readonly bool EndedByDependency => State.IsFinished() && Reason == JobReason.Dependency;

    /// <summary>Whether the job is unfinished, holds its group, or was cancelled only because of a dependency.</summary>
    public readonly bool IsCancellable => !State.IsFinished() || HoldsGroup || (State == JobState.Cancelled && EndedByDependency);

    /// <summary>Whether the job is dead, and not on its way to a dead letter queue.</summary>
    public readonly bool IsRedrivable => State == JobState.Dead && !IsMoveInFlight;

    public readonly bool IsDeadOrRetrying => State == JobState.Dead || Has(JobFlags.Retrying);

    public LeaseEnd LastEnd
    {
        readonly get => (LeaseEnd)(_lastLease & ~ReplayedBit);
        set => _lastLease = (byte)((_lastLease & ReplayedBit) | (int)value);
    }

    /// <summary>
    /// Whether a repetition of its request has received the last lease too. The lease can then not be revoked, because no node
    /// knows that none of the responses was delivered.
    /// </summary>
    public bool WasLeaseReplayed
    {
        readonly get => (_lastLease & ReplayedBit) != 0;
        set => _lastLease = (byte)(value ? _lastLease | ReplayedBit : _lastLease & ~ReplayedBit);
    }

    public JobReason Reason
    {
        readonly get => (JobReason)(_reasonAndSettings & ReasonMask);
        set => _reasonAndSettings = (byte)((_reasonAndSettings & ~ReasonMask) | (int)value);
    }

    /// <summary>The five low flags share a byte with the reason, and the two high flags share one with the priority.</summary>
    public ProducerSettings ProducerSettings
    {
        readonly get => (ProducerSettings)((_reasonAndSettings >> ReasonBits) | ((_priority & HighSettingsMask) << 1));
        set
        {
            _reasonAndSettings = (byte)((_reasonAndSettings & ReasonMask) | (((int)value << ReasonBits) & byte.MaxValue));
            _priority = (byte)((_priority & ~HighSettingsMask) | (((int)value >> 1) & HighSettingsMask));
        }
    }

    public PayloadKind PayloadKind
    {
        readonly get => (PayloadKind)(Flags & JobFlags.PayloadKindMask);
        set => Flags = (Flags & ~JobFlags.PayloadKindMask) | (JobFlags)value;
    }

    /// <summary>
    /// The value of <see cref="Time"/> for a dead job whose copy has not yet been delivered to a dead letter queue in another
    /// shard. It keeps the job from expiring until the copy is delivered.
    /// </summary>
    public const long UntilDelivered = Timers.Never;

    /// <summary>The value of <see cref="Time"/> for a finished job that has outlived its retention period and stays.</summary>
    public const long Indefinitely = UntilDelivered - 1;

    public byte Priority
    {
        readonly get => (byte)(_priority & PriorityMask);
        set => _priority = (byte)(value | (_priority & ~PriorityMask));
    }

    /// <summary>
    /// Whether the job counts against its group's concurrency only because it was leased before its due time. If the worker
    /// releases the job, another job of the group can take its place.
    /// </summary>
    public bool BorrowsGroupSlot
    {
        readonly get => (_priority & BorrowsGroupSlotBit) != 0;
        set => _priority = (byte)(value ? _priority | BorrowsGroupSlotBit : _priority & ~BorrowsGroupSlotBit);
    }

    /// <summary>Whether the job has named limits, which are stored in its <see cref="RareFields"/>.</summary>
    public bool IsLimited
    {
        readonly get => (_priority & LimitedBit) != 0;
        set => _priority = (byte)(value ? _priority | LimitedBit : _priority & ~LimitedBit);
    }

    public readonly bool IsMoveInFlight => State == JobState.Dead && Time == UntilDelivered;

    public readonly bool Has(JobFlags flag) => (Flags & flag) != JobFlags.None;

    /// <summary>Records whether a replacement or change gave the priority explicitly or took the queue's default.</summary>
    public void SetPrioritySource(ProducerSettings given) =>
        ProducerSettings = (ProducerSettings & ~ProducerSettings.Priority) | (given & ProducerSettings.Priority);

    public void Set(JobFlags flag) => Flags |= flag;

    public void Clear(JobFlags flag) => Flags &= ~flag;

    private void SetStateBit(byte bit, bool value) => _state = (byte)(value ? _state | bit : _state & ~bit);
}
