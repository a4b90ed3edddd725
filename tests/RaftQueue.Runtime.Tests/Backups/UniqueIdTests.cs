using RaftQueue.Jobs;
using RaftQueue.Primitives;
using RaftQueue.Simulation;

namespace RaftQueue.Runtime.Tests;

/// <summary>Other systems store job ids and fences, so clusters with the same configuration must not repeat them.</summary>
public sealed class UniqueIdTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void AClusterWhoseDirectoriesWereDeletedIssuesOtherIdsAndHigherFences(int nodes)
    {
        using SimulatedCluster cluster = Started(nodes, seed: 1);
        LeaseToken[] before = EnqueueAndLease(cluster);
        Replace(cluster, backup: null);
        LeaseToken[] after = EnqueueAndLease(cluster);

        Assert.All(before, token => Assert.Equal(LeaseVerbStatus.LeaseLost, Ack(cluster, token)));
        Assert.Empty(before.IntersectBy(after.Select(token => token.Job), token => token.Job));
        Assert.InRange(after[0].Fence, before[^1].Fence + 1, 1UL << 53);
        Assert.All(after, token => Assert.Equal(LeaseVerbStatus.Ok, Ack(cluster, token)));
    }

    [Fact]
    public void FencesRiseThroughAnySuccessionOfNewAndRestoredClusters()
    {
        using SimulatedCluster cluster = Started(nodes: 3, seed: 2);
        ulong fence = EnqueueAndLease(cluster)[^1].Fence;
        byte[] backup = BackUp(cluster);
        foreach (byte[]? source in new[] { backup, null, backup, backup, null })
        {
            Replace(cluster, source);
            LeaseToken[] tokens = EnqueueAndLease(cluster, "later");
            Assert.InRange(tokens[0].Fence, fence + 1, 1UL << 53);
            fence = tokens[^1].Fence;
        }
    }

    [Fact]
    public void SimultaneousRestoresKeepTheirJobsIdsAndIssueDifferentOnesThatSortAfterThem()
    {
        using SimulatedCluster original = Started(nodes: 1, seed: 3);
        LeaseToken[] kept = EnqueueAndLease(original);
        byte[] backup = BackUp(original);
        var issued = new HashSet<JobId>();
        for (ulong seed = 4; seed < 8; seed++)
        {
            using SimulatedCluster restored = Started(nodes: 1, seed, backup);
            Assert.All(kept, token => Assert.Equal(LeaseVerbStatus.Ok, Ack(restored, token)));
            LeaseToken[] added = EnqueueAndLease(restored);
            Assert.All(added, token => Assert.True(issued.Add(token.Job), $"{token.Job} was issued twice"));
            string[] ids = [.. kept.Concat(added).Select(token => $"{token.Job}")];
            Assert.Equal(ids.Order(StringComparer.Ordinal), ids);
        }
    }

    [Fact]
    public void AClusterThatLostConfirmedEntriesDoesNotRepeatTheirIdsAndFences()
    {
        int runsWithLoss = 0;
        for (ulong seed = 0; seed < 8; seed++)
        {
            using var cluster = new SimulatedCluster(1, 1, seed, options =>
                options with
                {
                    Durability = Durability.QuorumMemory,
                }
            );
            Start(cluster, backup: null);
            cluster.RunFor(1_000);
            LeaseToken[] before = EnqueueAndLease(cluster);
            cluster.Crash(cluster[1], TestKit.CrashMode.PowerLoss);
            cluster.RunFor(100);
            Start(cluster, backup: null);
            runsWithLoss += Ack(cluster, before[^1]) == LeaseVerbStatus.LeaseLost ? 1 : 0;

            LeaseToken after = EnqueueAndLease(cluster, "later")[0];
            Assert.True(after.Job.Sequence > before[^1].Job.Sequence, $"{after} follows {before[^1]}");
            Assert.True(after.Fence > before[^1].Fence, $"{after} follows {before[^1]}");
        }

        Assert.NotEqual(0, runsWithLoss);
    }

    private static SimulatedCluster Started(int nodes, ulong seed, byte[]? backup = null)
    {
        var cluster = new SimulatedCluster(nodes, 1, seed);
        Start(cluster, backup);
        return cluster;
    }

    private static void Replace(SimulatedCluster cluster, byte[]? backup)
    {
        foreach (SimulatedNode node in cluster.Nodes)
        {
            cluster.Crash(node, TestKit.CrashMode.PowerLoss);
            cluster.Wipe(node);
        }

        cluster.RunFor(1_000);
        Start(cluster, backup);
    }

    private static void Start(SimulatedCluster cluster, byte[]? backup)
    {
        if (backup is not null)
            Assert.All(cluster.Nodes, node => Assert.True(cluster.Restore(node, backup) > 0));
        cluster.StartAll();
        cluster.AwaitLeader();
    }

    private static byte[] BackUp(SimulatedCluster cluster)
    {
        using var stream = new MemoryStream();
        var written = new ValueTask<NotAppliedReason>(cluster[1].Node!.WriteBackupAsync(stream, null, default));
        Assert.Equal(NotAppliedReason.None, cluster.Await(written, "the backup is written"));
        return stream.ToArray();
    }

    private static LeaseToken[] EnqueueAndLease(SimulatedCluster cluster, string queue = "payments")
    {
        for (int i = 0; i < 5; i++)
            cluster.Enqueue(cluster[1], queue, $"{i}");
        var grants = TestCommands.Grants(cluster.Await(cluster.LeaseAsync(cluster[1], queue, 5, 0), "the jobs are leased"));
        Assert.Equal(5, grants.Count);
        return [.. grants.Select(grant => new LeaseToken(grant.Job, grant.Fence))];
    }

    private static LeaseVerbStatus Ack(SimulatedCluster cluster, LeaseToken token) =>
        TestCommands.Status(
            cluster.Await(
                cluster[1].Node!.SubmitAsync(default(ShardId), CommandType.Ack, TestCommands.Ack(token.Job, token.Fence)),
                "the ack is applied"
            )
        );
}
