using RaftQueue.Jobs;
using RaftQueue.Primitives;
using RaftQueue.Simulation;
using RaftQueue.TestKit;

namespace RaftQueue.Runtime.Tests;

/// <summary>
/// Checks that checkpoint writes leave most of the disk's time to the log, and when the leader chooses the next checkpoint
/// position (the log index at which all nodes take a checkpoint).
/// </summary>
public sealed class CheckpointPaceTests
{
    private const long WriteMicroseconds = 2_000;

    [Fact]
    public void TheWriterPausesThreeTimesAsLongAsItWorked()
    {
        long[] pauses = MeasureWriterPauses(isBusy: true);
        // The checkpoint writer pauses between writes of 256 KiB, so a megabyte takes four writes. It does not pause between the
        // last of them and the write of the file header.
        Assert.True(pauses.Length >= 2, $"only {pauses.Length} pauses");
        Assert.All(pauses, pause => Assert.True(pause >= 3 * WriteMicroseconds, $"the pause was only {pause} us"));
    }

    /// <summary>
    /// With an idle log, the checkpoint is written at full speed, so that a node that restarts soon afterwards has little log to
    /// replay.
    /// </summary>
    [Fact]
    public void TheWriterDoesNotPauseWhileTheLogIsIdle() =>
        Assert.True(
            MeasureWriterPauses(isBusy: false).Length <= 1,
            "the writer may pause only once, until it has seen that the log is idle"
        );

    [Fact]
    public void TheWriterDoesNotPauseOnceTheLogHasGrownByHalfOfItsInterval() =>
        Assert.Empty(MeasureWriterPauses(isBusy: true, checkpointLogMiB: 1));

    private static long[] MeasureWriterPauses(bool isBusy, int checkpointLogMiB = 64)
    {
        var cluster = new SimulatedCluster(3, 1, seed: 97, options =>
            options with
            {
                CheckpointLogMiB = checkpointLogMiB,
                WalSegmentBytes = 16 << 20,
                ResidentPagesPerShard = 0,
            }
        );
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        SimulatedNode follower = cluster.Nodes.Find(node => node != leader)!;
        var writes = new List<(long Began, long Ended)>();
        var requests = new List<Task<CommandOutcome>>();
        follower.Loops!.Hold("checkpoint", ManualLoopHost.Forever);
        string big = $"\"{new string('x', 300_000)}\"";
        for (int i = 0; i < 10; i++)
            cluster.Enqueue(leader, "work", big);
        leader.Node!.Parts.Replica.Post(new ForceCheckpointPosition(new ShardId(0)));
        cluster.RunFor(1_000);
        if (isBusy)
            cluster.Enqueue(leader, "work", checkpointLogMiB == 1 ? $"[{big},{big}]" : "1");
        follower.Disk.OnOperation = (operation, path) =>
        {
            if (operation != DiskOperation.Write || !path.EndsWith("/checkpoint", StringComparison.Ordinal))
                return;
            long began = cluster.Clock.MonotonicMicroseconds;
            cluster.Clock.AdvanceTo(began + WriteMicroseconds);
            writes.Add((began, began + WriteMicroseconds));
        };
        follower.Loops.Hold("checkpoint", 0);
        cluster.RunUntil(
            () =>
            {
                if (isBusy)
                    requests.Add(cluster.EnqueueAsync(leader, "work", "1").AsTask());
                return follower.Node!.Status().Shards[0].Checkpoint.Index > LogIndex.Zero;
            },
            "a checkpoint is written",
            10_000,
            1
        );
        return [.. writes.Zip(writes.Skip(1), (one, next) => next.Began - one.Ended).Where(pause => pause > 0)];
    }

    /// <summary>
    /// A checkpoint must not be committed until the local log is durable up to its index. If the checkpoint later turns out to be
    /// corrupted, the previous one plus the log must restore the same state, even after a power loss.
    /// </summary>
    [Fact]
    public void ACheckpointIsCommittedOnlyWhenTheLocalLogReachesIt()
    {
        var cluster = new SimulatedCluster(3, 1, seed: 99, options =>
            options with
            {
                CheckpointLogMiB = 1,
                WalSegmentBytes = 16 << 20,
            }
        );
        cluster.StartAll();
        SimulatedNode follower = cluster.Nodes.Find(node => node != cluster.AwaitLeader())!;
        NodeParts parts = follower.Node!.Parts;
        var shard = new ShardId(0);
        follower.Loops!.Hold("log", long.MaxValue);
        string big = $"\"{new string('x', 300_000)}\"";
        for (int i = 0; i < 6; i++)
            cluster.Enqueue(cluster.AwaitLeader(), "work", big);
        cluster.RunUntil(() => parts.Applies[0].Link.CheckpointIndex > LogIndex.Zero, "a checkpoint position is applied");
        cluster.RunFor(2_000);
        LogIndex position = parts.Applies[0].Link.CheckpointIndex;
        Assert.True(parts.Shared.Wal.DurableIndex(shard) < position);
        Assert.Null(parts.Files[shard].Newest);
        follower.Loops.Hold("log", cluster.Clock.MonotonicMicroseconds);
        cluster.RunUntil(() => parts.Files[shard].Newest?.Index == position, "the checkpoint is committed", 1_000);
        Assert.True(parts.Shared.Wal.DurableIndex(shard) >= position);
    }

    /// <summary>
    /// A node that is still writing a checkpoint skips the next one that the leader schedules. The skipped entries must be
    /// checkpointed as soon as possible, even if no new work arrives.
    /// </summary>
    [Fact]
    public void ASkippedPositionIsMadeUpForWithoutNewWork()
    {
        var cluster = new SimulatedCluster(3, 1, seed: 100, options =>
            options with
            {
                CheckpointLogMiB = 1,
                WalSegmentBytes = 16 << 20,
            }
        );
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        ShardLink link = leader.Node!.Parts.Applies[0].Link;
        foreach (SimulatedNode node in cluster.Nodes)
            node.Loops!.Hold("checkpoint", ManualLoopHost.Forever);
        string big = $"\"{new string('x', 300_000)}\"";
        for (int i = 0; i < 6; i++)
            cluster.Enqueue(leader, "work", big);
        cluster.RunUntil(() => link.CheckpointIndex > LogIndex.Zero, "a checkpoint is started");
        LogIndex begun = link.CheckpointIndex;
        for (int i = 0; i < 6; i++)
            cluster.Enqueue(leader, "work", big);
        LogIndex last = leader.Node.Status().Shards[0].LastIndex;
        cluster.RunUntil(() => link.CheckpointIndex > begun, "the next position is skipped");
        cluster.RunFor(100);
        foreach (SimulatedNode node in cluster.Nodes)
            node.Loops!.Hold("checkpoint", 0);
        cluster.RunUntil(
            () => cluster.Nodes.TrueForAll(node => node.Node!.Status().Shards[0].Checkpoint.Index >= last),
            "everything is in a checkpoint"
        );
    }

    /// <summary>
    /// A checkpoint must be triggered when the entries since the last one took long to apply, even if they are small, because a
    /// restart would have to repeat that work.
    /// </summary>
    [Theory]
    [InlineData(2_600_000, 2_000, true)]
    [InlineData(1_200_000, 12_000, true)]
    [InlineData(1_200_000, 2_000, false)]
    [InlineData(2_400_000, 2_000, false)]
    [InlineData(500_000, 12_000, false)]
    public void AppliedWorkTriggersACheckpointWithALowerThresholdWhenIdle(long workMicroseconds, int withinMs, bool isTriggered)
    {
        var cluster = new SimulatedCluster(3, 1, seed: 98);
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        cluster.Enqueue(leader, "work", "1");
        cluster.RunFor(6_000);
        ShardLink link = leader.Node!.Parts.Applies[0].Link;
        LogIndex before = link.CheckpointIndex;
        link.AppliedMicroseconds = workMicroseconds;
        cluster.RunFor(withinMs);
        Assert.Equal(isTriggered, link.CheckpointIndex > before);
        Assert.Equal(isTriggered, link.AppliedMicroseconds < workMicroseconds);
    }

    /// <summary>
    /// After a slow checkpoint, the next one must be delayed unless twice the usual amount of work has been applied. Otherwise a
    /// machine that barely keeps up would write checkpoints continuously and become even slower.
    /// </summary>
    [Theory]
    [InlineData(3_000_000, 6_500, false)]
    [InlineData(3_000_000, 8_500, true)]
    [InlineData(5_100_000, 6_500, true)]
    public void AfterALongCheckpointThereIsAPauseUnlessTwiceAsMuchWasApplied(long workMicroseconds, int afterMs, bool isTriggered)
    {
        var cluster = new SimulatedCluster(3, 1, seed: 106, options => options with { CheckpointLogMiB = 64 });
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        cluster.Enqueue(leader, "work", "1");
        ShardLink link = leader.Node!.Parts.Applies[0].Link;
        leader.Node.Parts.Replica.Post(new ForceCheckpointPosition(new ShardId(0)));
        cluster.RunUntil(
            () => cluster.Nodes.TrueForAll(node => node.Node!.Status().Shards[0].Checkpoint.Index > LogIndex.Zero),
            "all nodes have a checkpoint"
        );
        LogIndex last = link.CheckpointIndex;
        link.CheckpointWritten(last, 4_000_000, 0, 0);
        link.AppliedMicroseconds = workMicroseconds;
        cluster.RunFor(afterMs);
        Assert.Equal(isTriggered, link.CheckpointIndex > last);
    }

    /// <summary>
    /// After a purge, the checkpoint file must shrink even if the cluster is idle, which requires further checkpoints. It must
    /// also shrink on a node that was down until the others had finished.
    /// </summary>
    [Theory]
    [Trait("Category", "Long")]
    [InlineData(false)]
    [InlineData(true)]
    public void AfterAPurgeTheFileShrinksInAnIdleCluster(bool oneIsDown)
    {
        var cluster = new SimulatedCluster(3, 1, seed: 105, options =>
            options with
            {
                CheckpointLogMiB = 1024,
                WalSegmentBytes = 64 << 20,
            }
        );
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        string big = $"\"{new string('x', 300_000)}\"";
        for (int i = 0; i < 320; i++)
            cluster.Enqueue(leader, "work", big);
        leader.Node!.Parts.Replica.Post(new ForceCheckpointPosition(new ShardId(0)));
        cluster.RunFor(10_000);
        Assert.All(cluster.Nodes, node => Assert.True(IsLong(node)));
        cluster.Await(leader.Node.SubmitAsync(new ShardId(0), CommandType.Purge, TestCommands.OfQueue("work"u8)), "a purge");
        SimulatedNode away = cluster.Nodes.Find(node => node != leader)!;
        if (oneIsDown)
        {
            cluster.RunFor(100);
            cluster.Crash(away, CrashMode.ProcessDeath);
            cluster.RunUntil(
                () => !cluster.Nodes.Exists(node => node != away && IsLong(node)),
                "the other nodes' files have shrunk",
                120_000
            );
            cluster.RunFor(60_000);
            cluster.Start(away);
            cluster.RunFor(1_000);
            Assert.True(IsLong(away));
        }

        cluster.RunUntil(() => !cluster.Nodes.Exists(IsLong), "all files have shrunk", 120_000);

        static bool IsLong(SimulatedNode node)
        {
            ShardStatus shard = node.Node!.Status().Shards[0];
            return shard.Checkpoint.FileBytes > (64 << 20) + (3 * 4096 * shard.Pages.AllocatedPages)
                || shard.Pages.AllocatedPages > 1_000;
        }
    }

    /// <summary>
    /// While a node replays a long log, it skips the old checkpoints that the log schedules. Writing them would slow down the
    /// start and gain little, because the next one is near.
    /// </summary>
    [Fact]
    public void ANodeReplayingALongLogSkipsOldCheckpointPositions()
    {
        var cluster = new SimulatedCluster(3, 1, seed: 101, options => options with { CheckpointLogMiB = 64 });
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        SimulatedNode follower = cluster.Nodes.Find(node => node != leader)!;
        follower.Loops!.Hold("checkpoint", ManualLoopHost.Forever);
        cluster.Enqueue(leader, "work", "1");
        leader.Node!.Parts.Replica.Post(new ForceCheckpointPosition(new ShardId(0)));
        for (int i = 0; i < 400; i++)
            cluster.Enqueue(leader, "work", "1");
        LogIndex passed = leader.Node.Parts.Applies[0].Link.CheckpointIndex;
        Assert.True(passed > LogIndex.Zero);
        cluster.Crash(follower, CrashMode.ProcessDeath);
        cluster.Start(follower);
        cluster.AwaitSameState();
        cluster.RunFor(1_000);
        Assert.Equal(LogIndex.Zero, follower.Node!.Status().Shards[0].Checkpoint.Index);
        leader.Node.Parts.Replica.Post(new ForceCheckpointPosition(new ShardId(0)));
        cluster.RunUntil(() => follower.Node.Status().Shards[0].Checkpoint.Index > passed, "the next checkpoint is written");
    }

    /// <summary>
    /// The leader waits for a slow voter, because a voter that is still writing would skip the next checkpoint and have twice as
    /// much log to replay after a crash.
    /// </summary>
    [Fact]
    [Trait("Category", "Long")]
    public void TheNextPositionWaitsForAVoterThatWritesMoreSlowly()
    {
        var cluster = new SimulatedCluster(3, 1, seed: 102, options =>
            options with
            {
                CheckpointLogMiB = 64,
                WalSegmentBytes = 16 << 20,
                ResidentPagesPerShard = 0,
            }
        );
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        SimulatedNode slow = cluster.Nodes.Find(node => node != leader)!;
        foreach (SimulatedNode node in cluster.Nodes)
            node.Loops!.Slow("checkpoint", node == slow ? 250_000 : 150_000, ManualLoopHost.Forever);
        ShardLink link = leader.Node!.Parts.Applies[0].Link;
        string big = $"\"{new string('x', 300_000)}\"";
        int positions = 0;
        int skipped = 0;
        LogIndex before = LogIndex.Zero;
        while (positions < 6)
        {
            cluster.Enqueue(leader, "work", big);
            link.AppliedMicroseconds = 3_000_000;
            cluster.RunFor(200);
            if (link.CheckpointIndex == before)
                continue;
            if (before > LogIndex.Zero && slow.Node!.Status().Shards[0].Checkpoint.Index < before)
                skipped++;
            before = link.CheckpointIndex;
            positions++;
        }

        Assert.Equal(0, skipped);
    }

    /// <summary>
    /// A node may skip a checkpoint only if the checkpoint's log index, which the leader chooses, was already committed when the
    /// node started. It must write later ones even if it is behind in applying entries, or a node under load would write none
    /// until it has caught up.
    /// </summary>
    [Fact]
    public void APositionChosenAfterTheStartIsWrittenDespiteABacklog()
    {
        var cluster = new SimulatedCluster(3, 1, seed: 103, options => options with { CheckpointLogMiB = 64 });
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        SimulatedNode follower = cluster.Nodes.Find(node => node != leader)!;
        for (int i = 0; i < 10; i++)
            cluster.Enqueue(leader, "work", "1");
        cluster.Crash(follower, CrashMode.ProcessDeath);
        cluster.Start(follower);
        cluster.RunUntil(
            () => follower.Node!.Parts.Replica.Shards[0].Raft.CommitIndex > LogIndex.Zero,
            "the follower knows the commit index",
            5_000,
            1
        );
        follower.Loops!.Hold("apply", ManualLoopHost.Forever);
        leader.Node!.Parts.Replica.Post(new ForceCheckpointPosition(new ShardId(0)));
        for (int i = 0; i < 400; i++)
            cluster.Enqueue(leader, "work", "1");
        LogIndex position = leader.Node.Parts.Applies[0].Link.CheckpointIndex;
        Assert.True(position > LogIndex.Zero);
        follower.Loops.Hold("apply", 0);
        cluster.RunUntil(() => follower.Node!.Status().Shards[0].Checkpoint.Index == position, "it is written");
    }

    /// <summary>
    /// A restarted node skips the checkpoints that were scheduled and committed before its start. The leader must not wait for
    /// that node before scheduling the next one, because the other nodes would have more and more log to replay.
    /// </summary>
    [Fact]
    public void TheNextPositionDoesNotWaitForARestartedNode()
    {
        var cluster = new SimulatedCluster(3, 1, seed: 104, options =>
            options with
            {
                CheckpointLogMiB = 64,
                WalSegmentBytes = 16 << 20,
                ResidentPagesPerShard = 0,
            }
        );
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        SimulatedNode restarted = cluster.Nodes.Find(node => node != leader)!;
        foreach (SimulatedNode node in cluster.Nodes)
            node.Loops!.Slow("checkpoint", 400_000, ManualLoopHost.Forever);
        ShardLink link = leader.Node!.Parts.Applies[0].Link;
        LogIndex first = TriggerCheckpoint();
        cluster.RunUntil(
            () => cluster.Nodes.TrueForAll(node => node.Node!.Status().Shards[0].Checkpoint.Index == first),
            "all nodes have the first checkpoint",
            60_000
        );
        long took = link.Checkpoint.Microseconds;
        LogIndex second = TriggerCheckpoint();
        long begun = cluster.Clock.MonotonicMicroseconds;
        for (int i = 0; i < 300; i++)
            cluster.Enqueue(leader, "work", "1");
        cluster.Crash(restarted, CrashMode.ProcessDeath);
        cluster.Start(restarted);
        link.AppliedMicroseconds = 6_000_000;
        cluster.RunUntil(() => link.CheckpointIndex > second, "the next position is chosen", 120_000);
        long waited = cluster.Clock.MonotonicMicroseconds - begun;
        Assert.True(
            restarted.Node!.Status().Shards[0].Checkpoint.Index < second,
            "the restarted node must have skipped the second position"
        );
        Assert.True(took > 2_000_000, $"the checkpoint took only {took} us, which is too short for this test");
        Assert.True(
            waited < 2 * took,
            $"the next position was chosen after {waited} us, but the leader's checkpoint took only {took} us"
        );

        LogIndex TriggerCheckpoint()
        {
            LogIndex before = link.CheckpointIndex;
            string big = $"\"{new string('x', 300_000)}\"";
            for (int i = 0; i < 6; i++)
                cluster.Enqueue(leader, "work", big);
            leader.Node!.Parts.Replica.Post(new ForceCheckpointPosition(new ShardId(0)));
            cluster.RunUntil(() => link.CheckpointIndex > before, "a position is chosen");
            return link.CheckpointIndex;
        }
    }
}
