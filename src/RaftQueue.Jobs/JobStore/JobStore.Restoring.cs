using System.Runtime.InteropServices;
using RaftQueue.Jobs.State;
using RaftQueue.Jobs.Structures;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// Handles the first entry of a cluster that was restored from a backup. The original cluster kept running, and others may have
/// been restored from the same backup, so no id or number that any of them has issued since may be issued again.
/// </summary>
public sealed partial class JobStore
{
    /// <summary>How far a restore advances the log index: more entries than a cluster writes in a century.</summary>
    private const long IndexGap = 1L << 40;

    /// <summary>How far a restore advances job versions: more versions than a job can ever have.</summary>
    private const long VersionGap = 1L << 32;

    /// <summary>
    /// How far a restore advances job sequences and fencing tokens per millisecond since the backup: more than a shard can issue
    /// in that time.
    /// </summary>
    private const ulong NumbersPerMs = 1_000;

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
    /// Called once on a restored state, before a new log starts after it. Advances the log index, which also forms event ids, and
    /// the job versions beyond anything that a cluster continuing from an earlier state can reach.
    /// </summary>
    public void SkipNumbersAfterRestore()
    {
        _pages.BeginStep();
        Root.AppliedIndex += IndexGap;
        Root.VersionsBefore += VersionGap;
        Root.Save(_pages);
    }

    private static bool IsFirstEntryAfterRestore(ReadOnlySpan<byte> commands) =>
        CommandFrame.TryTake(ref commands, out CommandFrame frame) && frame.Type == CommandFrame.RestoredMembershipType;

    private void ResumeFromBackup()
    {
        ulong gap = NumbersPerMs * (ulong)(_entry.Now - LastTimestampMs + MaxClockSkewMs);
        Root.LastSequence += gap;
        Root.LastFence += gap;
        _operations.SkipNumbers(gap);
        Root.Delivery.UntilMs = 0;
        // Keep idempotency keys from aging between the backup and the restore. A backup may hold a message both as received by
        // one shard and as pending in another, so the receiver must still detect the duplicate.
        _idempotency.SkipTime(_entry.Now - LastTimestampMs);
        Root.IdempotencyClockOffsetMs = _idempotency.ClockOffsetMs;
        ExpireAllLeases();
        // Start a checkpoint now, because no node has one that contains the restored cluster's membership.
        _entry.Output.CheckpointStarted = true;
        // Keep retaining job outcomes for other shards: their subscriptions may be pending in the backup and could not be
        // delivered until now.
        _state.Dependencies.RenewHolds(_entry.Now + JobLimits.DependencyHoldMs);
    }

    /// <summary>
    /// Expires all leases, because their holders worked for another cluster. The timers then process them as usual, a batch per
    /// entry.
    /// </summary>
    private void ExpireAllLeases()
    {
        var leases = new List<TreeEntry>();
        for (
            var at = new TreeEntry(_entry.Now, TreeEntry.MaxSequence, TreeEntry.MaxValue);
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
