using System.Runtime.InteropServices;
using RaftQueue.Jobs.Structures;

namespace RaftQueue.Jobs.State;

/// <summary>
/// The fixed part of a job, as it stands in its page (little endian). Worked on as a copy: load, change, save. Only one copy of
/// a job may be alive, and none across a step that may relink it as another job's neighbour.
/// </summary>
[StructLayout(LayoutKind.Sequential, Pack = 2, Size = RecordSize)]
internal struct JobRecord
{
    public const int RecordSize = 96;

    private const byte LimitedBit = 0x80;
    private const byte BorrowsPlaceBit = 0x40;
    private const byte PriorityMask = 0x0f;
    private const int ReasonBits = 3;
    private const int ReasonMask = (1 << ReasonBits) - 1;

    /// <summary>Where <see cref="Previous"/> stands, for a neighbour to be relinked in place.</summary>
    public const int PreviousOffset = 50;

    /// <summary>Where <see cref="Next"/> stands.</summary>
    public const int NextOffset = 56;

    public ulong Sequence;

    /// <summary>Page number of the queue.</summary>
    public uint Queue;
    public JobState State;
    private byte _priority;
    public JobFlags Flags;
    public uint Version;
    /// <summary>In this run, 0 before the first.</summary>
    public uint Attempt;
    public uint MaxAttempts;
    public uint Runs;
    public UInt48 CreatedAt;
    public UInt48 RunAt;

    /// <summary>
    /// By state: unstarted with <see cref="JobFlags.Expires"/>, when it dies; leased, when the lease ends; finished, when it is
    /// forgotten; waiting after a lease that ran out, what <see cref="RunAt"/> was before.
    /// </summary>
    public UInt48 Time;

    /// <summary>
    /// The neighbour before it in the list of its state, 0 at the front: ready, leased and finished jobs only. Blocked, its turn in its group's line; ready with limits, that in their line.
    /// </summary>
    public UInt48 Previous;
    public UInt48 Next;
    public LeaseEnd LastEnd;
    private byte _reasonAndSettings;
    public BlobRef Payload;

    /// <summary>What few jobs have (see <see cref="RareFields"/>).</summary>
    public BlobRef Rare;

    /// <summary>What comes with the first lease or the end (see <see cref="RunData"/>).</summary>
    public BlobRef Run;

    /// <summary>Of the last lease; 0 before the first.</summary>
    public ulong Fence;

    /// <summary>Blocked until other jobs are finished, and not leased yet in this run.</summary>
    public readonly bool AwaitsOthers => State == JobState.Blocked && Reason == JobReason.AwaitsOthers;

    /// <summary>Dead or cancelled because a dependency was.</summary>
    public readonly bool EndedByDependency => State.IsFinished() && Reason == JobReason.Dependency;

    public JobReason Reason
    {
        readonly get => (JobReason)(_reasonAndSettings & ReasonMask);
        set => _reasonAndSettings = (byte)((_reasonAndSettings & ~ReasonMask) | (int)value);
    }

    public ProducerSettings ProducerSettings
    {
        readonly get => (ProducerSettings)(_reasonAndSettings >> ReasonBits);
        set => _reasonAndSettings = (byte)((_reasonAndSettings & ReasonMask) | ((int)value << ReasonBits));
    }

    public PayloadKind PayloadKind
    {
        readonly get => (PayloadKind)(Flags & JobFlags.PayloadKindMask);
        set => Flags = (Flags & ~JobFlags.PayloadKindMask) | (JobFlags)value;
    }

    /// <summary>When a job is forgotten that has a message for another shard: its timer tells the leader of it.</summary>
    public const long UntilDelivered = Timers.Never;

    public byte Priority
    {
        readonly get => (byte)(_priority & PriorityMask);
        set => _priority = (byte)(value | (_priority & ~PriorityMask));
    }

    /// <summary>The last lease pulled the job ahead while it had no place in its group, so a release gives the place back.</summary>
    public bool BorrowsPlace
    {
        readonly get => (_priority & BorrowsPlaceBit) != 0;
        set => _priority = (byte)(value ? _priority | BorrowsPlaceBit : _priority & ~BorrowsPlaceBit);
    }

    /// <summary>Has named limits, which stand among its <see cref="RareFields"/>.</summary>
    public bool IsLimited
    {
        readonly get => (_priority & LimitedBit) != 0;
        set => _priority = (byte)(value ? _priority | LimitedBit : _priority & ~LimitedBit);
    }

    public readonly bool IsUnderWay => State == JobState.Dead && Time == UntilDelivered;

    public readonly bool Has(JobFlags flag) => (Flags & flag) != JobFlags.None;

    public void Set(JobFlags flag) => Flags |= flag;

    public void Clear(JobFlags flag) => Flags &= ~flag;
}
