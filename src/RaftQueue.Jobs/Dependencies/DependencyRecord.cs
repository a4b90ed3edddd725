using System.Runtime.InteropServices;
using RaftQueue.Jobs.Structures;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// What a shard knows about a job that others depend on, in its page layout (little endian). The record outlives the job, so
/// that dependents keep its outcome and result.
/// </summary>
[StructLayout(LayoutKind.Sequential, Pack = 2)]
internal struct DependencyRecord
{
    private const byte NotifyingBit = 1;
    private const byte RejectionBit = 2;

    /// <summary>The record's id, which is unique within the shard because it is taken from the job sequence.</summary>
    public ulong Number;
    private ulong _jobSequence;
    private UInt48 _jobSlot;
    private ushort _jobShard;

    /// <summary>The job's result if it has succeeded, and otherwise the error of its last failure.</summary>
    public BlobRef Outcome;

    /// <summary>
    /// For a dependency in another shard, the version of the newest status report received. It identifies outdated reports,
    /// because messages between shards can be reordered.
    /// </summary>
    public ulong Version;

    /// <summary>
    /// Identifies the last subscriber that was notified of the current status, so that notification can resume after it.
    /// </summary>
    private long _notifiedSequence;
    private UInt48 _notifiedValue;

    /// <summary>
    /// The time, in Unix milliseconds, until which the record is retained for a dependent job that is about to be enqueued, or 0
    /// if there is none.
    /// </summary>
    public UInt48 HeldUntil;

    /// <summary>
    /// The reference count: one for each dependent in this shard, each subscription by another shard, and each timer. The record
    /// is freed when it reaches 0.
    /// </summary>
    public uint References;
    public DependencyStatus Status;
    private byte _reasonAndWasCancelled;
    private byte _flags;
    public DependencyIndexing Indexing;

    public JobId Job
    {
        readonly get => new(_jobSequence, new ShardId(_jobShard), _jobSlot);
        set => (_jobSequence, _jobShard, _jobSlot) = (value.Sequence, value.Shard.Value, value.Slot);
    }

    /// <summary>
    /// For a job of this shard, which needs no <see cref="Version"/>: the number of announced enqueues in other shards whose
    /// subscriptions have not arrived. It is reset at <see cref="HeldUntil"/>.
    /// </summary>
    public ulong Holds
    {
        readonly get => (uint)Version;
        set => Version = (Version & ~(ulong)uint.MaxValue) | (uint)value;
    }

    /// <summary>
    /// For a job of this shard that had succeeded before it became a dependency, the length of its result, and otherwise 0. The
    /// result is read from the job until that is removed or retried, and from <see cref="Outcome"/> afterward.
    /// </summary>
    public int SharedResultLength
    {
        readonly get => Indexing == DependencyIndexing.ByNumber ? 0 : (int)(Version >> 32);
        init => Version = (ulong)value << 32;
    }

    public readonly bool IsResultInJob => Outcome.IsNone && SharedResultLength > 0;

    /// <summary>
    /// For a job of another shard that has succeeded, and therefore needs no <see cref="Version"/>: the hash of its result, by
    /// which the records that share the result find each other.
    /// </summary>
    public long ResultHash
    {
        readonly get => (long)(Version & TreeEntry.MaxMajor);
        set => Version = (ulong)value;
    }

    public TreeEntry LastNotified
    {
        readonly get => new(0, _notifiedSequence, _notifiedValue);
        set => (_notifiedSequence, _notifiedValue) = (value.Minor, value.Value);
    }

    /// <summary>Whether the job last failed by being cancelled rather than by becoming dead.</summary>
    public bool WasCancelled
    {
        readonly get => (_reasonAndWasCancelled & 1) != 0;
        set => _reasonAndWasCancelled = (byte)(((int)Reason << 1) | (value ? 1 : 0));
    }

    /// <summary>The reason for the job's last failure.</summary>
    public JobReason Reason
    {
        readonly get => (JobReason)(_reasonAndWasCancelled >> 1);
        set => _reasonAndWasCancelled = (byte)(((int)value << 1) | (WasCancelled ? 1 : 0));
    }

    /// <summary>
    /// The outcome that counts toward the quotas of the dependents. An error can change until it is final, and counts with the
    /// failed job until then.
    /// </summary>
    public readonly BlobRef FinalOutcome => IsFinal ? Outcome : default;

    /// <summary>A timer is notifying the dependents of <see cref="Status"/>.</summary>
    public bool IsNotifying
    {
        readonly get => (_flags & NotifyingBit) != 0;
        set => _flags = (byte)(value ? _flags | NotifyingBit : _flags & ~NotifyingBit);
    }

    /// <summary>For a failed job, the result of <see cref="UnmetDependencies.AnyRejected"/> in its shard.</summary>
    public bool DependsOnRejection
    {
        readonly get => (_flags & RejectionBit) != 0;
        set => _flags = (byte)(value ? _flags | RejectionBit : _flags & ~RejectionBit);
    }

    /// <summary>Whether the job is a rejected or superseded event, or has failed and depends on one.</summary>
    public readonly bool IsRejected => Status != DependencyStatus.Pending && (Reason == JobReason.External || DependsOnRejection);

    public readonly bool HasSucceeded => Status == DependencyStatus.Succeeded;

    public readonly bool IsFinal => HasSucceeded || Status == DependencyStatus.Lost;
}
