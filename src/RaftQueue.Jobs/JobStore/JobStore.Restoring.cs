using System.Runtime.InteropServices;
using RaftQueue.Jobs.Structures;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// Handles the first log entry of a new cluster, of a restored cluster, and of a term. Other systems may have stored ids and
/// fences that this log does not contain, such as those of a cluster that this one replaces, so the counters skip ahead.
/// </summary>
public sealed partial class JobStore
{
    /// <summary>
    /// The amount by which restoring a backup advances the log index. It is more entries than a cluster writes in a century, so
    /// indexes of the original cluster are never reused.
    /// </summary>
    private const long IndexGap = 1L << 40;

    /// <summary>
    /// The amount by which restoring a backup increases all job versions. It exceeds any version that a job can reach, so
    /// versions issued by the original cluster are never reused.
    /// </summary>
    private const long VersionGap = 1L << 32;

    /// <summary>
    /// A rate at which no shard can issue sequence numbers or fences. A counter that advances with time at this rate therefore
    /// passes every number that an earlier cluster issued.
    /// </summary>
    private const ulong NumbersPerMs = 1_000;

    /// <summary>Keeps fences below 2^53, and so exact in JavaScript, even if the clocks are centuries ahead.</summary>
    private const ulong MaxClockFence = 3UL << 51;

    /// <summary>The maximum assumed clock skew between the original cluster and the restored one.</summary>
    private const long MaxClockSkewMs = 60_000;

    /// <summary>
    /// The cluster time, in Unix ms, until which a backup has paused the exchange of messages with other shards.
    /// </summary>
    public long DeliveryPausedUntilMs => Root.Delivery.UntilMs;

    /// <summary>
    /// Reads from the root page of a checkpoint the index of the last entry that received a message from another shard or
    /// confirmed the delivery of one. Returns zero if there was no such entry.
    /// </summary>
    public static LogIndex LastExchangeIndexOf(ReadOnlySpan<byte> rootPage) =>
        new(MemoryMarshal.Read<RootPage>(rootPage).Delivery.LastExchangeIndex);

    /// <summary>
    /// Advances the log index, from which event ids are formed, and the job versions by a large gap after a restore from a
    /// backup. The restored cluster then cannot reuse numbers that the original cluster issued after the backup. Called once,
    /// before the new log starts.
    /// </summary>
    public void SkipNumbersAfterRestore()
    {
        _pages.BeginStep();
        Root.AppliedIndex += IndexGap;
        Root.VersionsBefore += VersionGap;
        Root.Save(_pages);
    }

    /// <summary>Deletes all access tokens of a restored state. Called before the new log starts.</summary>
    public void DeleteTokensAfterRestore()
    {
        _pages.BeginStep();
        _state.Tokens.Clear();
        Root.Save(_pages);
    }

    private static bool BeginsWith(ReadOnlySpan<byte> commands, ushort type) =>
        CommandFrame.TryTake(ref commands, out CommandFrame frame) && frame.Type == type;

    private void StartNewCluster(IdSeed seed)
    {
        Root.SlotTag = seed.SlotTag;
        SkipNumbers(seed.InitialSequence);
    }

    /// <summary>
    /// Skips the numbers of confirmed entries that the log may have lost, as after a power failure with <c>quorum-memory</c>, or
    /// when a single node's directory is rolled back.
    /// </summary>
    private void StartTerm() => SkipNumbers(MaxIssuedWithin(_entry.Now - LastTimestampMs));

    /// <summary>The result is capped at about 2^42, so that a wrong clock cannot use up the sequences.</summary>
    private ulong MaxIssuedWithin(long elapsedMs) =>
        Math.Min(NumbersPerMs * (ulong)elapsedMs, IdSeed.MaxStepAfter(Root.LastSequence));

    /// <summary>Skips sequences and operation numbers, and raises the fences to the current time.</summary>
    private void SkipNumbers(ulong count)
    {
        Root.LastSequence += count;
        _operations.SkipNumbers(count);
        Root.LastFence = Math.Max(Root.LastFence, Math.Min(NumbersPerMs * (ulong)_entry.Now, MaxClockFence));
    }

    private void ResumeFromBackup(IdSeed seed)
    {
        Root.SlotTag = seed.SlotTag;
        SkipNumbers(MaxIssuedWithin(_entry.Now - LastTimestampMs + MaxClockSkewMs) + seed.StepAfter(Root.LastSequence));
        Root.Delivery.UntilMs = 0;
        // Do not count the time between the backup and the restore toward the expiry of idempotency keys. A client may have
        // been unable to retry a request while the cluster was down, and the key must still identify that retry as a duplicate
        // of the original.
        _idempotency.SkipTime(_entry.Now - LastTimestampMs);
        Root.IdempotencyClockOffsetMs = _idempotency.ClockOffsetMs;
        ExpireAllLeases();
        _state.Quotas.ResumeFromBackup();
        // Start a checkpoint now, because no node has one that contains the restored cluster's membership.
        _entry.Output.CheckpointStarted = true;
        // Extend the retention of job outcomes that jobs in other shards are about to depend on. The backup may contain those
        // shards' subscription messages, which could not be delivered until now.
        _state.Dependencies.RenewHolds(_entry.Now + JobLimits.DependencyHoldMs);
        _state.Audit.RecordRestore(LastTimestampMs, _state.Tokens.Published.Tokens.Count);
    }

    /// <summary>
    /// Expires all leases after a restore, because their workers belong to the cluster from which the backup was taken. The lease
    /// timers then handle the expiries as usual, a batch per log entry.
    /// </summary>
    private void ExpireAllLeases()
    {
        var leases = new List<TreeEntry>();
        for (
            var at = new TreeEntry(_entry.Now, TreeEntry.MaxMinor, TreeEntry.MaxValue);
            _timers.TryNext(at, out TreeEntry next);
            at = next
        )
        {
            if (Timers.KindOf(next) == TimerKind.LeaseEnd)
                leases.Add(next);
        }

        foreach (TreeEntry lease in leases)
        {
            JobRecord job = _jobs.Load(lease.Value);
            _timers.Remove(lease);
            job.Time = _entry.Now;
            _timers.Insert(TimerKind.LeaseEnd, job.Time, job.Sequence, lease.Value);
            _jobs.Save(lease.Value, job);
        }
    }
}
