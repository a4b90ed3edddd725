using System.Text;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Simulation;

namespace RaftQueue.Runtime.Tests;

public sealed class ReserveGuardTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void ResultsLeaveRoomInTheLogOfAFullDisk(int nodes)
    {
        using var cluster = new SimulatedCluster(nodes, 1, seed: 42);
        cluster.StartAll();
        cluster.AwaitLeader();
        for (int i = 0; i < 100; i++)
            cluster.Enqueue(cluster[1], "work", "1");
        cluster.RunFor(2_000);
        foreach (SimulatedNode node in cluster.Nodes)
            node.Disk.CapacityBytes = node.Disk.UsedBytes;

        byte[] result = Encoding.UTF8.GetBytes(new string('1', 100_000));
        CommandOutcome leased;
        while ((leased = Lease()).Kind == OutcomeKind.Applied)
        {
            (JobId job, ulong fence, _) = Assert.Single(TestCommands.Grants(leased));
            ValueTask<CommandOutcome> ack = cluster[1]
                .Node!.SubmitAsync(job.Shard, CommandType.Ack, TestCommands.Ack(job, fence, result));
            Assert.Equal(OutcomeKind.Applied, cluster.Await(ack, "an ack").Kind);
        }

        Assert.Equal(NotAppliedReason.DiskFull, leased.Reason);
        Assert.Equal(OutcomeKind.Applied, cluster.Await(cluster[1].Node!.RequestCheckpointAsync(default), "a checkpoint").Kind);
        foreach (SimulatedNode node in cluster.Nodes)
            node.Disk.CapacityBytes = null;
        cluster.RunFor(5_000);
        Assert.Single(TestCommands.Grants(Lease()));

        CommandOutcome Lease() => cluster.Await(cluster.LeaseAsync(cluster[nodes], "work", 1, waitMs: 0), "a lease");
    }

    /// <summary>The segments have the size of an embedded node's, so the results exceed the log's whole reserve.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void ManyLargeResultsAtOnceLeaveRoomForAPurge(int nodes)
    {
        using var cluster = new SimulatedCluster(nodes, 1, seed: 44, AsEmbedded);
        cluster.StartAll();
        cluster.AwaitLeader();
        string large = new('1', 900_000);
        for (int i = 0; i < 25; i++)
            cluster.Enqueue(cluster[1], "work", i < 20 ? "1" : large);
        var grants = TestCommands.Grants(cluster.Await(cluster.LeaseAsync(cluster[1], "work", 20, waitMs: 0), "the leases"));
        cluster.RunFor(2_000);
        foreach (SimulatedNode node in cluster.Nodes)
            node.Disk.CapacityBytes = node.Disk.UsedBytes;

        byte[] result = Encoding.UTF8.GetBytes(large);
        List<Task<CommandOutcome>> acks = grants.ConvertAll(grant =>
            Submit(CommandType.Ack, TestCommands.Ack(grant.Job, grant.Fence, result)).AsTask()
        );
        cluster.RunUntil(() => acks.TrueForAll(ack => ack.IsCompleted), "the acks have responses", 60_000, 100);
        Assert.Equal(
            OutcomeKind.Applied,
            cluster.Await(Submit(CommandType.Purge, TestCommands.OfQueue("work"u8)), "a purge").Kind
        );

        ValueTask<CommandOutcome> Submit(CommandType type, byte[] body) =>
            cluster[1].Node!.SubmitAsync(default(ShardId), type, body);
    }

    [Fact]
    [Trait("Category", "Long")]
    public void JobsAreLeasedWhileMostOfALargeLastSegmentIsFree()
    {
        using var cluster = new SimulatedCluster(1, 1, seed: 46, options => options with { WalSegmentBytes = 64 << 20 });
        cluster.StartAll();
        cluster.AwaitLeader();
        cluster.Enqueue(cluster[1], "work", "1");
        cluster.RunFor(30_000);
        cluster[1].Disk.CapacityBytes = cluster[1].Disk.UsedBytes;

        // Acks of an unknown job fill two segments and a little of the third, without growing the state.
        byte[] ack = TestCommands.Ack(new JobId(1, default, 1), 1, Encoding.UTF8.GetBytes(new string('1', 1 << 20)));
        for (int i = 0; i < 132; i++)
            cluster.Await(cluster[1].Node!.SubmitAsync(default(ShardId), CommandType.Ack, ack.ToArray()), "an ack");
        Assert.Equal(OutcomeKind.Applied, cluster.Await(cluster.LeaseAsync(cluster[1], "work", 1, waitMs: 0), "a lease").Kind);
    }

    [Fact]
    public void AnIdleNodeAcceptsJobsAgainAfterAPurge()
    {
        using var cluster = new SimulatedCluster(1, 1, seed: 45, AsEmbedded);
        cluster.StartAll();
        cluster.AwaitLeader();
        cluster[1].Disk.CapacityBytes = 80 << 20;
        string large = new('1', 900_000);
        while (cluster.Await(cluster.EnqueueAsync(cluster[1], "work", large), "an enqueue").Kind == OutcomeKind.Applied)
            cluster.RunFor(200);
        cluster.RunFor(10_000);
        Assert.True(cluster[1].Node!.Status().IsDiskFull);

        cluster.Await(
            cluster[1].Node!.SubmitAsync(default(ShardId), CommandType.Purge, TestCommands.OfQueue("work"u8)),
            "a purge"
        );
        cluster.RunFor(30_000);
        Assert.False(cluster[1].Node!.Status().IsDiskFull);
        cluster.Enqueue(cluster[1], "work", large);
    }

    /// <summary>Only a checkpoint frees the log, and it needs both an entry in the log and space in its own file.</summary>
    [Theory]
    [InlineData(1, false)]
    [InlineData(1, true)]
    [InlineData(3, false)]
    [InlineData(3, true)]
    public void ARunningJobKeepsStoringItsStateOnAFullDisk(int nodes, bool hasCheckpoint)
    {
        using var cluster = new SimulatedCluster(nodes, 1, seed: 43, AsEmbedded);
        cluster.StartAll();
        cluster.AwaitLeader();
        string large = new('1', 900_000);
        cluster.Enqueue(cluster[1], "work", large);
        cluster.Enqueue(cluster[1], "work", large);
        if (hasCheckpoint)
            cluster.Await(cluster[1].Node!.RequestCheckpointAsync(default), "a checkpoint");
        cluster.RunFor(2_000);
        foreach (SimulatedNode node in cluster.Nodes)
            node.Disk.CapacityBytes = node.Disk.UsedBytes;

        CommandOutcome leased = cluster.Await(cluster.LeaseAsync(cluster[1], "work", 1, waitMs: 0), "a lease");
        (JobId job, ulong fence, _) = Assert.Single(TestCommands.Grants(leased));
        using var extend = new PooledBuffer();
        LeaseVerbCommand.WriteStart(new MessagePackWriter(extend), default, 1);
        new ExtendItem
        {
            Lease = LeaseReference.Of(new LeaseToken(job, fence)),
            LeaseMs = 600_000,
            Resume = new ResumeWrite { State = Encoding.UTF8.GetBytes(large) },
        }.Write(new MessagePackWriter(extend));
        for (int write = 0; write < 40; write++)
            Apply(CommandType.Extend, extend.WrittenSpan.ToArray());
        Apply(CommandType.Ack, TestCommands.Ack(job, fence));
        Apply(CommandType.Purge, TestCommands.OfQueue("work"u8));

        void Apply(CommandType type, byte[] body) =>
            Assert.Equal(OutcomeKind.Applied, cluster.Await(cluster[1].Node!.SubmitAsync(job.Shard, type, body), $"{type}").Kind);
    }

    private static NodeOptions AsEmbedded(NodeOptions options) =>
        options with
        {
            WalSegmentBytes = 4 << 20,
            MaxUncommittedBytes = 512 << 10,
        };
}
