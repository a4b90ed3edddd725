using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Bulk;
using RaftQueue.Jobs.Tests.Structures;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Jobs.Tests.Paths;

/// <summary>States what a producer expects of <c>replace</c>, without using the reference model.</summary>
public sealed class LatestVersionProperties
{
    private static readonly string Own = BulkShard.QueueOf(0, "q");
    private static readonly string[] Producers = [BulkShard.QueueOf(0, "p"), BulkShard.QueueOf(1, "p")];
    private static readonly PlainJob Save = new()
    {
        Key = "k",
        OnConflict = ConflictChoice.Replace,
        MaxAttempts = 2,
    };

    [Fact]
    public void TheLatestAcceptedVersionRunsOrIsVisiblyDead()
    {
        for (int seed = 0; seed < TestRuns.Times(100); seed++)
            Replay.Run((ulong)seed, ReplaceDuringAnOutage);
    }

    [Fact]
    public void ADebouncedJobIsDeliveredWhileSavesKeepArriving()
    {
        for (int seed = 0; seed < TestRuns.Times(50); seed++)
            Replay.Run((ulong)seed, DebounceBehindABacklog);
    }

    /// <summary>Each version fails at most once, so the latest must have an attempt left.</summary>
    private static void ReplaceDuringAnOutage(SplitMix64 random)
    {
        using var shards = new TwoShards();
        JobId holder = shards.Enqueue(Own, Save with { Payload = "0" });
        string latest = "0";
        for (int version = 1; version <= 12; version++)
        {
            string queue = Producers[random.Below(2)];
            JobId gate = shards.Enqueue(queue, new PlainJob { IsExternal = true });
            if (random.Below(12) == 0)
                shards.Enqueue(queue, new PlainJob { DependsOn = [Bodies.DependencyOn(holder)] });
            PlainJob job = Save with
            {
                Payload = $"{version}",
                DelayMs = random.Below(2) * 1_000,
                DependsOn = random.Below(2) == 0 ? [Bodies.DependencyOn(gate)] : [],
                RunsAfterFailure = random.Below(4) == 0,
            };
            bool isRejected = Submit(shards, job, random).Contains("UniqueConflict", StringComparison.Ordinal);
            JobDetails last = shards.Read(shards.LastCreated);
            shards.Run(queue, CommandType.Complete, ItemBodies.Complete(gate));
            if (isRejected || (last is { State: JobState.Dead, Error: not null } && last.Payload == job.Payload))
            {
                Assert.NotEmpty(job.DependsOn);
                continue;
            }

            latest = job.Payload;
            if (random.Below(2) == 0)
                shards.Run(Own, CommandType.Nack, Bodies.Nack([LeaseLatest()]));
        }

        LeaseLatest();

        LeaseToken LeaseLatest()
        {
            shards.Advance(7_000); // longer than the first backoff
            LeaseToken lease = Assert.Single(shards.Lease(Own));
            Assert.Equal(latest, shards.Read(lease.Job).Payload);
            return lease;
        }
    }

    private static string Submit(TwoShards shards, PlainJob job, SplitMix64 random)
    {
        if (random.Below(3) == 0)
            return shards.Run(Own, CommandType.Enqueue, Bodies.Enqueue(Own, single: false, [job]));
        string queue = Producers[random.Below(2)];
        shards.Enqueue(queue, new PlainJob());
        return shards.Run(
            queue,
            CommandType.Ack,
            Bodies.Ack([shards.Lease(queue, leaseMs: 600_000)[0]], followUps: [new(Own, job)])
        );
    }

    /// <summary>A worker takes one job per second, so a save waits at most for its maximum delay and the backlog.</summary>
    private static void DebounceBehindABacklog(SplitMix64 random)
    {
        using var shard = new Shard();
        (int backlog, int maxDelay, int period) = (1 + random.Below(10), random.Below(20), 1 + random.Below(6));
        var other = new PlainJob { Group = random.Below(2) == 0 ? "g" : null };
        PlainJob save = Save with
        {
            DelayMs = 1_000 + random.Below(6_000),
            MaxDelayMs = maxDelay * 1_000,
            Until = random.Below(2) == 0 ? UniqueUntil.Leased : UniqueUntil.Finished,
            Group = other.Group,
        };
        shard.EnqueueMany(Own, backlog, other);
        int? oldestSave = null;
        for (int second = 0; second < 60; second++, shard.Advance(1_000))
        {
            if (second % period == 0)
            {
                save = save with { Payload = $"{second}" };
                shard.Enqueue(Own, save);
                oldestSave ??= second;
            }

            Assert.InRange(second - (oldestSave ?? second), 0, maxDelay + backlog);
            LeaseToken lease = Assert.Single(shard.Lease(Own));
            JobDetails job = shard.Replica.Snapshot(lease.Job)!;
            shard.Run(CommandType.Ack, Bodies.Ack([lease]));
            if (job.UniqueKey is null)
            {
                shard.Enqueue(Own, other);
                continue;
            }

            Assert.Equal(save.Payload, job.Payload);
            oldestSave = null;
        }
    }
}
