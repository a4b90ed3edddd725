using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Tests;

/// <summary>
/// A cluster that is restored from a backup must not reissue ids or fences that were issued after the backup was taken.
/// </summary>
public sealed class RestoringTests
{
    private const long HourMs = 3_600_000;

    private readonly PlainJob _job = new() { Payload = "1", Retry = new RetryPolicy(BackoffKind.Fixed, 5_000, 5_000, 0) };

    [Fact]
    public void IdsAndFencesContinueAboveWhatTheOldClusterMayHaveReached()
    {
        using Shard shard = Backup(out JobId leased, out LeaseToken token);
        Restore(shard, afterMs: HourMs);
        (JobId created, LeaseToken next) = EnqueueAndLease(shard, 5, HourMs);
        Assert.InRange(created.Sequence - leased.Sequence, (ulong)HourMs * 1_000, 1UL << 44);
        Assert.InRange(next.Fence - token.Fence, (ulong)HourMs * 1_000, (ulong)(shard.Now + HourMs) * 1_000);

        // A cluster that is restored later from the same backup issues different ids and fences.
        using Shard later = Backup(out _, out _);
        Restore(later, afterMs: 2 * HourMs);
        (JobId other, LeaseToken fence) = EnqueueAndLease(later, 5, 2 * HourMs);
        Assert.True(Math.Abs((long)other.Sequence - (long)created.Sequence) > 1_000_000_000);
        Assert.True(fence.Fence > next.Fence + 1_000_000_000);
    }

    [Fact]
    public void AnIdWithTheSameSequenceButAnotherClustersTagNamesNoJob()
    {
        using var shard = new Shard();
        shard.RunTogether([Entries.Membership()]);
        JobId before = Assert.Single(shard.Enqueue("q", _job));
        shard.BeginRestored();
        JobId after = Assert.Single(shard.Enqueue("q", _job));
        long tags = (before.Slot ^ after.Slot) >> 32 << 32;
        foreach (JobId id in new[] { before, after })
        {
            Assert.NotNull(shard.Replica.Job(id));
            Assert.Null(shard.Replica.Job(id with { Slot = id.Slot ^ tags }));
        }
    }

    [Fact]
    public void ThousandsOfRestoresInSuccessionKeepTheJobsInOrder()
    {
        using var shard = new Shard(new Replica(checkReads: false));
        shard.RunTogether([Entries.Membership()]);
        List<JobId> ids = [];
        for (int restore = 0; restore < 3_000; restore++)
        {
            shard.BeginRestored();
            if (restore % 100 == 99)
                ids.AddRange(shard.Enqueue("q", _job with { DelayMs = 1 }));
        }

        shard.Advance(1);
        Assert.Equal(ids, shard.Lease("q", maxJobs: 100).Select(token => token.Job));
    }

    [Fact]
    public void AClockThatIsCenturiesAheadLeavesIdsAndFencesInRange()
    {
        using var shard = new Shard();
        shard.RunTogether([Entries.Membership()]);
        shard.Now = new DateTimeOffset(2400, 1, 1, 0, 0, 0, TimeSpan.Zero).ToUnixTimeMilliseconds();
        shard.BeginRestored();
        shard.Enqueue("q", _job);
        Assert.InRange(Assert.Single(shard.Lease("q")).Fence, 1UL << 52, (1UL << 53) - (1UL << 50));
    }

    [Fact]
    public void LeasesExpireOnRestore()
    {
        using Shard shard = Backup(out JobId leased, out LeaseToken token);
        Assert.Contains("State = Leased", shard.Text(leased), StringComparison.Ordinal);
        Restore(shard, afterMs: 1);
        string text = shard.Text(leased);
        Assert.Contains("State = Scheduled", text, StringComparison.Ordinal);
        Assert.Contains("Error = lease expired", text, StringComparison.Ordinal);
        Assert.True(shard.Replica.Output.CheckpointStarted);

        // A late ack must still be accepted, because the worker may have completed the job.
        shard.Replica.Apply(
            Entries.Build(4, shard.Now + 2, [new Command(CommandType.Ack, Replica.Local, 4, Bodies.Ack([token]))])
        );
        Assert.Contains("State = Succeeded", shard.Text(leased), StringComparison.Ordinal);
    }

    [Fact]
    public void IdempotencyKeysDoNotAgeBetweenBackupAndRestore()
    {
        using var shard = new Shard();
        byte[] message = Bodies.DeadLetter("dead", _job, (6, 1));
        shard.Run(CommandType.DeadLetter, message);
        shard.Advance(HourMs / 2);
        shard.Now += 24 * HourMs;
        shard.BeginRestored();
        shard.Advance((HourMs / 2) - 1);
        Assert.StartsWith("Ok replayed", shard.Run(CommandType.DeadLetter, message), StringComparison.Ordinal);
        shard.Advance(1);
        Assert.Equal(0, shard.Store.IdempotencyKeyCount);

        // An idempotency key that is created after the restore is remembered for the usual hour.
        shard.Run(CommandType.DeadLetter, message);
        Assert.Equal(shard.Now + HourMs, shard.Store.NextDueMs);
    }

    /// <summary>Applies entries 1 and 2, which enqueue a job and lease it for a day.</summary>
    private Shard Backup(out JobId leased, out LeaseToken token)
    {
        var shard = new Shard();
        leased = Assert.Single(shard.Enqueue("q", _job));
        token = Assert.Single(shard.Lease("q", leaseMs: 24 * HourMs));
        return shard;
    }

    /// <summary>Applies entry 3, which marks the restore.</summary>
    private static void Restore(Shard shard, long afterMs) =>
        shard.Replica.Apply(
            Entries.Build(
                3,
                shard.Now + afterMs,
                [new Command((CommandType)CommandFrame.RestoredMembershipType, Incarnation.None, 0, [])]
            )
        );

    private (JobId Created, LeaseToken Token) EnqueueAndLease(Shard shard, long index, long afterMs)
    {
        var ids = new List<JobId>();
        var tokens = new List<LeaseToken>();
        shard.Replica.Apply(
            Entries.Build(
                index - 1,
                shard.Now + afterMs,
                [new Command(CommandType.Enqueue, Replica.Local, 8, Bodies.Enqueue("new", single: false, [_job]))]
            )
        );
        ResultText.Of(CommandType.Enqueue, single: false, Assert.Single(shard.Replica.Results()), ids, tokens);
        shard.Replica.Apply(
            Entries.Build(
                index,
                shard.Now + afterMs,
                [new Command(CommandType.Lease, Replica.Local, 9, Bodies.Lease(["new"], 1, 1_000, "w", 0))]
            )
        );
        ResultText.Of(CommandType.Lease, single: false, Assert.Single(shard.Replica.Results()), null, tokens);
        return (Assert.Single(ids), Assert.Single(tokens));
    }
}
