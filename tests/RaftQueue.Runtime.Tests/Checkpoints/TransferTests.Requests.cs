using RaftQueue.Checkers;
using RaftQueue.Jobs;
using RaftQueue.Primitives;
using RaftQueue.Simulation;
using RaftQueue.TestKit;

namespace RaftQueue.Runtime.Tests;

/// <summary>Tests client requests that are pending while a node catches up by fetching a checkpoint from a peer.</summary>
[Trait("Category", "Long")]
public sealed partial class TransferTests
{
    [Fact]
    public void AGrantCoveredByACheckpointIsReportedAsUnknownNotAsEmpty()
    {
        // The isolated node must keep its request until it has installed the checkpoint.
        var cluster = new SimulatedCluster(3, 1, 63, options => options with { CheckpointLogMiB = 1, LeaderWaitMs = 15_000 });
        cluster.StartAll();
        Load(cluster, 10);
        SimulatedNode leader = cluster.AwaitLeader();
        SimulatedNode behind = AFollower(cluster);
        Task<CommandOutcome> waiting = cluster.LeaseAsync(behind, "other", 1, waitMs: 15_000).AsTask();
        cluster.RunFor(100);
        cluster.Network.Isolate(behind.Id);
        cluster.Enqueue(leader, "other", "1");
        cluster.RunUntil(
            () => leader.Node!.Parts.Applies[0].Store.LeasableCount("other"u8) == 0,
            "the job is granted to the isolated node",
            1_000
        );
        Load(cluster, 14);
        Assert.False(waiting.IsCompleted);
        cluster.Network.Heal();
        cluster.RunUntil(() => waiting.IsCompleted, "a response");
        Assert.Contains(" installed, ", cluster.History, StringComparison.Ordinal);
        Assert.Equal(OutcomeKind.Unknown, cluster.Await(new ValueTask<CommandOutcome>(waiting), "it").Kind);
        AwaitCaughtUp(cluster, behind);
    }

    /// <summary>
    /// The lagging node receives the ack only as part of a checkpoint and never applies its log entry, but must still wake the
    /// read that waits for the job.
    /// </summary>
    [Fact]
    public void AReaderIsNotifiedWhenItsJobFinishedInEntriesCoveredByACheckpoint()
    {
        SimulatedCluster cluster = Loaded(67, jobs: 10);
        SimulatedNode leader = cluster.AwaitLeader();
        SimulatedNode behind = AFollower(cluster);
        cluster.Enqueue(leader, "other", "1");
        (JobId job, ulong fence, _) = Assert.Single(
            TestCommands.Grants(cluster.Await(cluster.LeaseAsync(leader, "other", 1, waitMs: 0), "a job"))
        );
        Task<ReadOutcome> held = behind
            .Node!.ReadJobAsync(job, withPayload: false, 600_000, ReadConsistency.Linearizable)
            .AsTask();
        cluster.RunFor(100);
        cluster.Network.Isolate(behind.Id);
        cluster.Await(leader.Node!.SubmitAsync(job.Shard, CommandType.Ack, TestCommands.Ack(job, fence)), "an ack");
        Load(cluster, 14);
        Assert.False(held.IsCompleted);
        cluster.Network.Heal();
        AwaitCaughtUp(cluster, behind);
        Assert.Contains(" installed, ", cluster.History, StringComparison.Ordinal);
        cluster.RunUntil(() => held.IsCompleted, "the waiting read completes", 1_000);
        ReadOutcome read = cluster.Await(new ValueTask<ReadOutcome>(held), "it");
        Assert.Equal((true, true), (read.Decided, read.Found));
        Assert.Equal(JobState.Succeeded, JobSnapshot.Read(read.Result.Span, out _).State);
    }

    /// <summary>
    /// A leader installs a checkpoint instead of applying the entry that enqueued a job. A lease request that is waiting on this
    /// leader must still get the job once the checkpoint is installed. A node can become leader during an installation if its log
    /// is complete.
    /// </summary>
    [Fact]
    public void ALeaseRequestGetsAJobFromAnEntryCoveredByTheLeadersCheckpoint()
    {
        SimulatedCluster cluster = Loaded(65, jobs: 20, nodes: 5);
        SimulatedNode leader = cluster.AwaitLeader();
        SimulatedNode behind = AFollower(cluster);
        SimulatedNode keeper = cluster.Nodes.Find(node => node != leader && node != behind)!;
        keeper.Loops!.Hold("checkpoint", long.MaxValue);
        cluster.Crash(behind, CrashMode.ProcessDeath);
        Load(cluster, 14);
        cluster.RunFor(6_000);
        leader.Node!.Parts.Replica.Post(new ForceCheckpointPosition(new ShardId(0)));
        LogIndex job = cluster.Enqueue(leader, "other", "1").Index;
        Assert.Equal(job, leader.Node.Parts.Applies[0].Link.CheckpointIndex);
        cluster.RunFor(2_000);
        cluster.Start(behind);
        AwaitInstalling(cluster, behind);
        Assert.Equal(job, behind.Node!.Status().Shards[0].Transfer!.Index);
        behind.Loops!.Hold("checkpoint", cluster.Clock.MonotonicMicroseconds + 60_000_000);
        leader.Node.Parts.Replica.Post(new HandOver(new ShardId(0), keeper.Id));
        cluster.RunUntil(
            () => behind.Node.Parts.Replica.Shards[0].Raft.CommitIndex > job,
            "the node has the complete log",
            15_000
        );
        keeper.Node!.Parts.Replica.Post(new HandOver(new ShardId(0), behind.Id));
        cluster.RunUntil(() => cluster.Leader() == behind, "the node leads", 5_000);
        Task<CommandOutcome> waiting = cluster.LeaseAsync(keeper, "other", 1, waitMs: 100_000).AsTask();
        cluster.RunFor(500);
        Assert.Equal(job.Previous, behind.Node.Parts.Applies[0].Store.AppliedIndex);
        Assert.False(waiting.IsCompleted);
        behind.Loops.Hold("checkpoint", cluster.Clock.MonotonicMicroseconds);
        cluster.RunUntil(() => waiting.IsCompleted, "the lease is granted", 5_000);
        Assert.Same(behind, cluster.Leader());
        Assert.Single(TestCommands.Grants(cluster.Await(new ValueTask<CommandOutcome>(waiting), "it")));
    }

    [Fact]
    public void AReadOnALaggingNodeCompletesWithinItsTimeout()
    {
        var cluster = new SimulatedCluster(3, 1, seed: 62, options =>
            options with
            {
                RequestTimeoutMs = 3_000,
                WalSegmentBytes = 16 << 20,
            }
        );
        cluster.StartAll();
        SimulatedNode behind = AFollower(cluster);
        cluster.Crash(behind, CrashMode.ProcessDeath);
        Load(cluster, 40);
        cluster.Start(behind);
        behind.Loops!.Slow("apply", 1_000_000, cluster.Clock.MonotonicMicroseconds + 60_000_000);
        cluster.RunUntil(
            () => behind.Node!.Parts.Replica.Shards[0].Raft.CommitIndex > new LogIndex(40),
            "the node knows how far it lags"
        );
        ShardApply apply = behind.Node!.Parts.Applies[0];
        Assert.True(apply.Store.AppliedIndex < new LogIndex(20));
        long begun = cluster.Clock.MonotonicMicroseconds;
        ReadOutcome read = cluster.Await(Read(behind), "a response");
        Assert.Equal((false, true), (read.Decided, read.IsBehind));
        Assert.InRange(cluster.Clock.MonotonicMicroseconds - begun, 3_000_000, 4_500_000);
        Assert.False(behind.Node.IsReady);
        Assert.Equal(0, behind.Node.Parts.Shared.Reads.Count);

        // A stale read works at any time, and a linearizable read works once the node has caught up.
        ReadOutcome stale = cluster.Await(
            behind.Node.ReadAsync(new ShardId(0), ReadConsistency.Stale, 0, static (_, _, _) => true),
            "a stale read"
        );
        Assert.True(stale.Decided);
        AwaitCaughtUp(cluster, behind);
        Assert.True(cluster.Await(Read(behind), "a read").Decided);

        static ValueTask<ReadOutcome> Read(SimulatedNode node) =>
            node.Node!.ReadAsync(new ShardId(0), ReadConsistency.Linearizable, 0, static (_, _, _) => true);
    }
}
