using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Simulation;
using RaftQueue.TestKit;

namespace RaftQueue.Runtime.Tests;

/// <summary>Tests backups of running clusters, and new clusters that are restored from them.</summary>
public sealed class BackupTests
{
    private const int Shards = 2;
    private static readonly string[] s_queues = ["a", "b", "c", "d"];

    [Fact]
    public void ARestoredClusterHasEverythingThatWasAcknowledged()
    {
        using SimulatedCluster old = Started(71);
        List<CommandOutcome> confirmed =
        [
            .. s_queues.SelectMany(queue => Enumerable.Range(0, 40).Select(i => old.Enqueue(old[1], queue, $"{i}"))),
        ];
        old.Await(old.LeaseAsync(old[2], "a", 5, 0), "leases");
        Task[] meanwhile = [.. Enumerable.Range(0, 40).Select(i => old.EnqueueAsync(old[3], "b", $"{i}").AsTask())];
        byte[] backup = BackUp(old, old[2]);
        Assert.Contains(meanwhile, task => task.IsCompleted);

        using var fresh = new SimulatedCluster(3, Shards, 72);
        foreach (SimulatedNode node in fresh.Nodes)
            Restore(fresh, node, backup);
        fresh.StartAll();
        for (int shard = 0; shard < Shards; shard++)
        {
            fresh.AwaitLeader(shard);
            fresh.AwaitSameState(shard);
        }

        fresh.RunFor(5_000); // Give the nodes time to compare their state hashes.
        foreach (CommandOutcome outcome in confirmed)
            Assert.NotNull(JobIn(fresh[1], outcome.Shard, IdOf(outcome)));
        Assert.All(fresh[1].Node!.Status().Shards, shard => Assert.True(shard.AppliedIndex.Value > 1L << 40));
        fresh.Enqueue(fresh[2], "a", "1");

        // A node that loses its disk recovers everything from the others.
        fresh.Crash(fresh[3], CrashMode.PowerLoss);
        fresh.Wipe(fresh[3]);
        fresh.Start(fresh[3]);
        fresh.Enqueue(fresh[1], "a", "1");
        fresh.RunUntil(
            () => JobIn(fresh[3], confirmed[0].Shard, IdOf(confirmed[0])) is not null,
            "the wiped node has the state",
            60_000,
            10
        );
        fresh.AwaitSameState();
    }

    [Fact]
    public void NoLeaderIsElectedUntilAllNodesHaveTheSameBackup()
    {
        using SimulatedCluster old = Started(73);
        old.Enqueue(old[1], "a", "1");
        byte[] first = BackUp(old, old[1]);
        old.Enqueue(old[1], "a", "2");
        byte[] second = BackUp(old, old[1]);

        using var fresh = new SimulatedCluster(3, Shards, 74);
        Restore(fresh, fresh[1], first);
        Restore(fresh, fresh[2], first);
        fresh.StartAll(); // The third node is empty.
        fresh.RunFor(10_000);
        Assert.All(fresh.Nodes, node => Assert.True(node.Node!.Status().Shards[0].Leader.IsNone));
        Assert.Contains("were not restored from the same backup", fresh.History, StringComparison.Ordinal);

        WipeAndRestore(fresh, fresh[3], second);
        fresh.RunFor(10_000);
        Assert.All(fresh.Nodes, node => Assert.True(node.Node!.Status().Shards[0].Leader.IsNone));

        WipeAndRestore(fresh, fresh[3], first);
        fresh.AwaitLeader();
        fresh.AwaitSameState();
    }

    [Fact]
    public void NoShardStartsUntilAllNodesAgreeOnLeavingOutTheTokens()
    {
        using SimulatedCluster old = Started(75);
        old.Enqueue(old[1], "a", "1");
        old.Await(
            old[1].Node!.SubmitAsync(default(ShardId), CommandType.CreateToken, TokenCommands.Create("t")),
            "a token exists"
        );
        byte[] backup = BackUp(old, old[1]);

        using var fresh = new SimulatedCluster(3, Shards, 76);
        foreach (SimulatedNode node in fresh.Nodes)
            fresh.Restore(node, backup, withoutTokens: node != fresh[3]);
        fresh.StartAll();
        fresh.RunFor(10_000);
        Assert.All(fresh.Nodes.SelectMany(node => node.Node!.Status().Shards), shard => Assert.True(shard.Leader.IsNone));
        Assert.Contains("pass --without-tokens for all of them or for none", fresh.History, StringComparison.Ordinal);

        fresh.Crash(fresh[3], CrashMode.PowerLoss);
        fresh.Wipe(fresh[3]);
        fresh.Restore(fresh[3], backup, withoutTokens: true);
        fresh.Start(fresh[3]);
        fresh.AwaitLeader();
        fresh.AwaitSameState();
        Assert.All(fresh.Nodes, node => Assert.Empty(node.Node!.AccessTokens.Tokens));
    }

    [Fact]
    public void ACheckpointIsCompleteWhenAllReachableNodesHaveWrittenIt()
    {
        using SimulatedCluster cluster = Started(84);
        foreach (bool isOneDown in new[] { false, true })
        {
            if (isOneDown)
                cluster.Crash(cluster[3], CrashMode.ProcessDeath);
            cluster.Enqueue(cluster[2], "a", "1");
            LogIndex index = cluster.Await(cluster[2].Node!.RequestCheckpointAsync(default), "a checkpoint is requested").Index;
            Assert.False(
                cluster.Await(new ValueTask<bool>(cluster[2].Node!.IsCheckpointedAsync(default, index.Next)), "a response")
            );
            cluster.RunUntil(
                () => cluster.Await(new ValueTask<bool>(cluster[2].Node!.IsCheckpointedAsync(default, index)), "a response"),
                "all nodes have written the checkpoint"
            );
            Assert.All(cluster.Nodes.Where(node => node.IsRunning), node =>
                Assert.True(node.Node!.Parts.Files[default].Newest!.Index >= index)
            );
        }
    }

    /// <summary>
    /// In a cluster restored from a backup, one member responds to the others during bootstrap, but crashes before it has heard
    /// from all of them. After its restart it must still become a voter.
    /// </summary>
    [Fact]
    public void AMemberThatComesLateFollowsTheOthers()
    {
        using SimulatedCluster old = Started(80);
        old.Enqueue(old[1], "a", "1");
        byte[] backup = BackUp(old, old[1]);

        using var fresh = new SimulatedCluster(3, Shards, 81);
        foreach (SimulatedNode node in fresh.Nodes)
            Restore(fresh, node, backup);
        fresh.StartAll();
        fresh.RunUntil(
            () => fresh[1].Node!.Parts.Replica.Shards.All(shard => shard.Raft.Membership is not null),
            "one node knows all members"
        );
        fresh.Crash(fresh[3], CrashMode.ProcessDeath);
        for (int shard = 0; shard < Shards; shard++)
            fresh[3].Disk.Delete($"/data/shard-{shard}/bootstrap");
        fresh.AwaitLeader();
        fresh.Enqueue(fresh[1], "a", "2");
        fresh.Start(fresh[3]);
        AwaitVoter(fresh, fresh[3]);
        for (int shard = 0; shard < Shards; shard++)
            fresh.AwaitSameState(shard);
    }

    [Fact]
    public void ANodeDoesNotStartAfterAnInterruptedRestore()
    {
        using SimulatedCluster old = Started(82);
        old.Enqueue(old[1], "a", "1");
        byte[] backup = BackUp(old, old[1]);

        using var fresh = new SimulatedCluster(1, Shards, 83);
        FakeDisk disk = fresh[1].Disk;
        disk.OnOperation = (_, path) =>
        {
            if (path.Contains("shard-1", StringComparison.Ordinal))
                disk.CrashAtOperation ??= disk.Operations + 1;
        };
        Assert.Throws<SimulatedCrashException>(() => Restore(fresh, fresh[1], backup));
        disk.OnOperation = null;
        disk.Crash(CrashMode.ProcessDeath);
        Assert.Contains(
            "'raftqueue restore' was interrupted",
            Assert.Throws<NodeStartException>(() => fresh.Start(fresh[1])).Message,
            StringComparison.Ordinal
        );
    }

    /// <summary>
    /// An operator restores a backup on one node of a running cluster, although an empty directory would have been sufficient.
    /// The node must discard the backup and reach the same state as the others.
    /// </summary>
    [Fact]
    public void ANodeThatIsRestoredIntoARunningClusterDoesNoHarm()
    {
        using SimulatedCluster cluster = Started(75);
        cluster.Enqueue(cluster[1], "a", "1");
        byte[] own = BackUp(cluster, cluster[1]);
        for (int i = 0; i < 20; i++)
            cluster.Enqueue(cluster[1], "a", "2");
        WipeAndRestore(cluster, cluster[3], own);
        // The restored node stops because its state diverges from the cluster's. It must discard the backup without an operator's
        // help and restart empty.
        Assert.Throws<StateDivergedException>(() => AwaitVoter(cluster, cluster[3]));
        cluster.Crash(cluster[3], CrashMode.ProcessDeath);
        cluster.Start(cluster[3]);
        AwaitVoter(cluster, cluster[3]);
        cluster.AwaitSameState();
    }

    /// <summary>
    /// Another cluster's backup has different entries at the same log indexes, so a node restored from it must never count as a
    /// replica.
    /// </summary>
    [Fact]
    public void ANodeRestoredFromAnotherClustersBackupDoesNoHarm()
    {
        using SimulatedCluster other = Started(76);
        for (int i = 0; i < 2; i++)
        {
            SimulatedNode leader = other.AwaitLeader();
            other.Crash(leader, CrashMode.ProcessDeath);
            other.AwaitLeader();
            other.Start(leader);
        }

        for (int i = 0; i < 200; i++)
            other.Enqueue(other[1], "a", "3");
        byte[] foreign = BackUp(other, other[1]);

        using SimulatedCluster cluster = Started(77);
        SimulatedNode victim = cluster[3];
        cluster.NodeFailed = (node, exception) =>
        {
            // The victim is expected to stop because its state differs from the cluster's. After a restart, it takes over the
            // other nodes' state.
            if (node != victim || exception is not StateDivergedException)
                return false;
            cluster.Crash(node, CrashMode.ProcessDeath);
            return true;
        };
        cluster.Enqueue(cluster[1], "a", "1");
        WipeAndRestore(cluster, victim, foreign);
        cluster.RunFor(10_000);
        Assert.False(IsVoter(cluster, victim));

        for (int i = 0; i < 300; i++)
            cluster.Enqueue(cluster[1], "a", "4");
        for (int i = 0; i < 3; i++)
            WriteCheckpoints(cluster, cluster[1]);
        if (!victim.IsRunning)
            cluster.Start(victim);
        AwaitVoter(cluster, victim);
        cluster.AwaitSameState();
    }

    [Fact]
    public void AnIncompleteOrCorruptedBackupIsRejected()
    {
        using SimulatedCluster old = Started(79);
        old.Enqueue(old[1], "a", "1");
        byte[] backup = BackUp(old, old[1]);
        using (var intact = new BackupFile(new MemoryStream(backup), "x"))
            Assert.Equal((Shards, "test"), (intact.Shards, intact.ClusterId));
        Assert.Equal("'x' is incomplete: it ends after 5000 bytes. Use another backup.", RejectionMessage(backup[..5000]));
        Assert.Contains("'x' is incomplete", RejectionMessage(backup[..^1]), StringComparison.Ordinal);
        Assert.Contains("'x' is incomplete", RejectionMessage(backup[..^16]), StringComparison.Ordinal);
        Assert.Contains("'x' is corrupt at byte", RejectionMessage([.. backup, 0]), StringComparison.Ordinal);
        Assert.Contains("'x' is not a backup", RejectionMessage("{\"jobs\":[]} and so on"u8.ToArray()), StringComparison.Ordinal);
        Assert.Contains("'x' is not a backup", RejectionMessage([]), StringComparison.Ordinal);
        for (int at = 0; at < backup.Length; at += 997)
        {
            byte[] corrupted = [.. backup];
            corrupted[at] ^= 4;
            Assert.Contains("'x' is ", RejectionMessage(corrupted), StringComparison.Ordinal);
        }
    }

    [Fact]
    public void ABackupWithTheFieldsOfANewerReleaseIsRestored()
    {
        using SimulatedCluster old = Started(79);
        old.Enqueue(old[1], "a", "1");
        byte[] extended = Rewritten(BackUp(old, old[1]), (kind, payload) =>
            kind is BackupBlock.Kinds.Head or BackupBlock.Kinds.Checkpoint
                ? (kind, [(byte)(payload[0] + 1), .. payload[1..], 0xa1, 0x78])
                : (kind, payload)
        );
        using var fresh = new SimulatedCluster(1, Shards, 80);
        Assert.Equal(1, fresh.Restore(fresh[1], extended));
    }

    [Fact]
    public void ABackupThatNeedsAnotherReleaseIsNotReportedAsCorrupt()
    {
        using SimulatedCluster old = Started(79);
        byte[] backup = BackUp(old, old[1]);
        byte[][] newer =
        [
            Rewritten(backup, (kind, payload) => (kind == BackupBlock.Kinds.Pages ? (BackupBlock.Kinds)99 : kind, payload)),
            Rewritten(backup, (kind, payload) => (kind == BackupBlock.Kinds.End ? (BackupBlock.Kinds)99 : kind, payload)),
            Rewritten(backup, (kind, payload) =>
                (kind, kind == BackupBlock.Kinds.Head ? [0x91, BackupWriter.Format + 1] : payload)
            ),
        ];
        foreach (byte[] content in newer)
        {
            Exception tooNew = Assert.Throws<UnsupportedFormatException>(() => new BackupFile(new MemoryStream(content), "x"));
            Assert.StartsWith("'x' was written by a newer release", tooNew.Message, StringComparison.Ordinal);
        }

        byte[] older = Rewritten(backup, (kind, payload) =>
            (kind, kind == BackupBlock.Kinds.Head ? [payload[0], 5, .. payload[2..]] : payload)
        );
        Assert.Contains("'x' is not a backup that this version", RejectionMessage(older), StringComparison.Ordinal);

        backup[^(BackupBlock.HeaderBytes - 4)] = 99; // the kind of the last part, without a matching checksum
        Assert.Contains("'x' is corrupt", RejectionMessage(backup), StringComparison.Ordinal);
    }

    /// <summary>Replaces the kind and payload of each part, with valid checksums.</summary>
    private static byte[] Rewritten(byte[] backup, Func<BackupBlock.Kinds, byte[], (BackupBlock.Kinds, byte[])> change)
    {
        var result = new List<byte>();
        for (int at = 0; at < backup.Length; )
        {
            Assert.True(BackupBlock.TryRead(backup.AsSpan(at), out BackupBlock block));
            (BackupBlock.Kinds kind, byte[] payload) = change(
                block.Kind,
                backup.AsSpan(at + BackupBlock.HeaderBytes, block.Length).ToArray()
            );
            byte[] part = [.. new byte[BackupBlock.HeaderBytes], .. payload];
            new BackupBlock(kind, block.Shard, payload.Length).Seal(part);
            result.AddRange(part);
            at += BackupBlock.HeaderBytes + block.Length;
        }

        return [.. result];
    }

    private static string RejectionMessage(byte[] content) =>
        Assert.Throws<BackupCorruptException>(() => new BackupFile(new MemoryStream(content), "x")).Message;

    private static SimulatedCluster Started(ulong seed)
    {
        var cluster = new SimulatedCluster(3, Shards, seed);
        cluster.StartAll();
        for (int shard = 0; shard < Shards; shard++)
            cluster.AwaitLeader(shard);
        return cluster;
    }

    private static byte[] BackUp(SimulatedCluster cluster, SimulatedNode node)
    {
        using var stream = new MemoryStream();
        Task<NotAppliedReason> written = node.Node!.WriteBackupAsync(stream, null, default);
        Assert.Equal(NotAppliedReason.None, cluster.Await(new ValueTask<NotAppliedReason>(written), "the backup is written"));
        return stream.ToArray();
    }

    private static void WriteCheckpoints(SimulatedCluster cluster, SimulatedNode node)
    {
        for (ushort shard = 0; shard < Shards; shard++)
        {
            var id = new ShardId(shard);
            cluster.RunUntil(
                () =>
                {
                    LogIndex index = cluster.Await(node.Node!.RequestCheckpointAsync(id), "a checkpoint is requested").Index;
                    cluster.RunFor(500);
                    return node.Node!.Parts.Files[id].Newest?.Index >= index;
                },
                "a checkpoint is written"
            );
        }
    }

    private static void Restore(SimulatedCluster cluster, SimulatedNode node, byte[] content) =>
        Assert.True(cluster.Restore(node, content) > 0);

    private static void WipeAndRestore(SimulatedCluster cluster, SimulatedNode node, byte[] content)
    {
        cluster.Crash(node, CrashMode.PowerLoss);
        cluster.Wipe(node);
        Restore(cluster, node, content);
        cluster.Start(node);
    }

    private static void AwaitVoter(SimulatedCluster cluster, SimulatedNode node) =>
        cluster.RunUntil(() => IsVoter(cluster, node), "the node is a voter again", 60_000, 100);

    private static bool IsVoter(SimulatedCluster cluster, SimulatedNode node)
    {
        Consensus.MembershipRecord? membership = cluster.Leader()?.Node!.Parts.Replica.Shard(default).Raft.Membership;
        return membership is { IsJoint: false }
            && membership.IsVoter(node.Id)
            && membership.Contains(node.Id, node.Node!.Parts.Shared.Incarnation);
    }

    private static JobId IdOf(in CommandOutcome enqueued)
    {
        Assert.True(CommandResultReader.TryRead(enqueued.Result.Span, out CommandResultReader result));
        MessagePackReader body = result.Body;
        Assert.True(SingleEnqueueView.TryRead(ref body, out SingleEnqueueView view));
        return new JobId(view.Job.Sequence, enqueued.Shard, view.Job.Slot);
    }

    private static string? JobIn(SimulatedNode node, ShardId shard, JobId id)
    {
        using var buffer = new PooledBuffer();
        bool isThere = node.Node!.Parts.Applies[shard.Value]
            .Store.TryWriteJob(id, withPayload: true, new MessagePackWriter(buffer));
        return isThere ? Convert.ToHexString(buffer.WrittenSpan) : null;
    }
}
