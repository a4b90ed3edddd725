using System.Runtime.InteropServices;
using RaftQueue.Jobs.State;
using RaftQueue.Jobs.Structures;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// The first entry of a cluster whose state comes from a backup. The cluster that it was taken of went on, and so may others that began with it:
/// whatever number any of them has given out since must not be given out again.
/// </summary>
public sealed partial class JobStore
{
    /// <summary>More entries than a cluster writes in a century.</summary>
    private const long IndexesOfACluster = 1L << 40;

    /// <summary>More versions than a job can have.</summary>
    private const long VersionsOfAJob = 1L << 32;

    /// <summary>More jobs, and more leases, than a shard gives out in a millisecond.</summary>
    private const ulong NumbersPerMs = 1_000;

    /// <summary>By so much the clocks of the two clusters may differ.</summary>
    private const long ClocksDifferMs = 60_000;

    /// <summary>Cluster time, Unix ms, before which a backup has paused the exchange of messages with other shards.</summary>
    public long DeliveryPausedUntilMs => Root.Delivery.UntilMs;

    /// <summary>
    /// Reads from the root page of a checkpoint the index of the last entry that received a message from another shard or
    /// confirmed the delivery of one. Returns zero if there was no such entry.
    /// </summary>
    public static LogIndex LastExchangeIndexOf(ReadOnlySpan<byte> rootPage) =>
        new(MemoryMarshal.Read<RootPage>(rootPage).Delivery.LastExchangeIndex);

    /// <summary>
    /// Once for a state that comes from a backup, before a log begins behind it. Log indexes, which are the ids of events as well, and versions of jobs
    /// begin where no cluster that goes on from an earlier state can come to.
    /// </summary>
    public void SkipNumbersOfBackup()
    {
        _pages.BeginStep();
        Root.AppliedIndex += IndexesOfACluster;
        Root.VersionsBefore += VersionsOfAJob;
        Root.Save(_pages);
    }

    private static bool IsFirstOfRestored(ReadOnlySpan<byte> commands) =>
        CommandFrame.TryTake(ref commands, out CommandFrame frame) && frame.Type == CommandFrame.RestoredMembershipType;

    private void GoOnFromBackup()
    {
        ulong given = NumbersPerMs * (ulong)(_entry.Now - LastTimestampMs + ClocksDifferMs);
        Root.LastSequence += given;
        Root.LastFence += given;
        _operations.SkipNumbers(given);
        Root.Delivery.UntilMs = 0;
        // A backup may hold a message both as received and as still pending. The receiver must recognize the repeat at any later
        // time.
        _idempotency.SkipTime(_entry.Now - LastTimestampMs);
        Root.IdempotencyClockOffsetMs = _idempotency.ClockOffsetMs;
        EndLeases();
        // Before it nobody's checkpoint knows the new members.
        _entry.Output.CheckpointStarted = true;
        // The subscriptions that the holds wait for may be pending in the backup, and could not be delivered until now.
        _state.Dependencies.RenewHolds(_entry.Now + JobLimits.DependencyHoldMs);
    }

    /// <summary>Who held them worked for another cluster. From now on they have run out, and timers settle that as ever, some an entry.</summary>
    private void EndLeases()
    {
        var leases = new List<TreeEntry>();
        for (var at = new TreeEntry(_entry.Now, TreeEntry.MaxSequence, TreeEntry.MaxValue); _timers.TryNext(at, out TreeEntry next); at = next)
        {
            if (Timers.KindOf(next) == TimerKind.LeaseEnd) leases.Add(next);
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
