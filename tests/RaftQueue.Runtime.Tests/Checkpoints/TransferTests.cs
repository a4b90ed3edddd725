using RaftQueue.Primitives;
using RaftQueue.Simulation;
using RaftQueue.TestKit;

namespace RaftQueue.Runtime.Tests;

/// <summary>
/// A node that is behind must fetch only the checkpoint pages that differ from its own, even if failures interrupt the transfer.
/// </summary>
public sealed partial class TransferTests
{
    private const string CheckpointPath = "/data/shard-0/checkpoint";
    private const int BigBytes = 200_000;

    [Fact]
    public void ALaggingFollowerFetchesOnlyThePagesThatDiffer()
    {
        SimulatedCluster cluster = Loaded(51, jobs: 60);
        SimulatedNode behind = AFollower(cluster);
        cluster.Crash(behind, CrashMode.ProcessDeath);
        Load(cluster, 14);
        cluster.Start(behind);
        AwaitCaughtUp(cluster, behind);
        Assert.Contains("installed", cluster.History, StringComparison.Ordinal);
        Assert.InRange(cluster.Network.TransferBytes, 8 * BigBytes, 25 * BigBytes);

        // The node can also restart from the fetched state and then writes its own checkpoints.
        cluster.Crash(behind, CrashMode.PowerLoss);
        Load(cluster, 8);
        cluster.Start(behind);
        AwaitCaughtUp(cluster, behind);
        Load(cluster, 20);
        AwaitCaughtUp(cluster, behind);
    }

    [Fact]
    public void AnEmptyNodeFetchesFromAFollowerAndReportsProgress()
    {
        SimulatedCluster cluster = Loaded(52, jobs: 40);
        SimulatedNode leader = cluster.AwaitLeader();
        SimulatedNode victim = AFollower(cluster);
        cluster.Crash(victim, CrashMode.PowerLoss);
        cluster.Wipe(victim);
        var senders = new HashSet<NodeId>();
        cluster.Network.BeforeTransferResponse = from => senders.Add(from);
        var seen = new List<TransferStatus>();
        cluster.AfterStep = () =>
        {
            if (victim.Node?.Status().Shards[0].Transfer is { } status && (seen.Count == 0 || seen[^1] != status))
                seen.Add(status);
        };
        cluster.Start(victim);
        AwaitCaughtUp(cluster, victim);
        Assert.DoesNotContain(leader.Id, senders);
        Assert.Equal(["comparing", "fetching", "installing"], seen.Select(status => status.Phase).Distinct());
        Assert.Equal(senders, seen.Select(status => status.From).Where(from => !from.IsNone).ToHashSet());
        TransferStatus last = seen[^1];
        Assert.InRange(last.PagesNeeded, 34 * BigBytes / 4096, 44 * BigBytes / 4096);
        Assert.Equal((last.PagesNeeded, cluster.Network.TransferBytes), (last.PagesDone, last.Bytes));
        Assert.Null(victim.Node!.Status().Shards[0].Transfer);
    }

    [Fact]
    public void ANodeWithoutSpaceReportsItAndResumesWhenSpaceIsFreed()
    {
        SimulatedCluster cluster = Loaded(60, jobs: 60);
        SimulatedNode victim = AFollower(cluster);
        cluster.Crash(victim, CrashMode.PowerLoss);
        cluster.Wipe(victim);
        cluster.Start(victim);
        cluster.RunUntil(() => victim.Node!.Status().Shards[0].Transfer is not null, "the transfer starts", 30_000, 1);
        victim.Disk.CapacityBytes = victim.Disk.UsedBytes + (5 * BigBytes);
        cluster.RunUntil(
            () => victim.Node!.Status().Shards[0].Transfer?.Phase == "noSpace",
            "the node reports that it has no space",
            30_000,
            1
        );
        cluster.RunFor(500);
        TransferStatus reported = victim.Node!.Status().Shards[0].Transfer!;
        Assert.Equal("noSpace", reported.Phase);
        Assert.InRange(reported.PagesNeeded, 1, 80 * BigBytes / 4096);
        victim.Disk.CapacityBytes = null;
        AwaitCaughtUp(cluster, victim);
        Assert.Null(victim.Node.Status().Shards[0].Transfer);
    }

    /// <summary>
    /// A node that forwards a request to the leader learns the result by applying the entry itself. A node that has no state yet
    /// must therefore reject requests as not applied. If it forwarded them, they would take effect but their outcome would be
    /// reported as unknown.
    /// </summary>
    [Fact]
    public void ANodeWithoutStateReportsRequestsAsNotApplied()
    {
        SimulatedCluster cluster = Loaded(59, jobs: 40);
        SimulatedNode victim = AFollower(cluster);
        cluster.Crash(victim, CrashMode.PowerLoss);
        cluster.Wipe(victim);
        cluster.Network.TransferMicroseconds = 60_000_000;
        cluster.Start(victim);
        cluster.RunUntil(
            () => victim.Node!.Parts.Replica.Shards[0].Raft.Leader == cluster.AwaitLeader().Id,
            "the leader is known"
        );
        CommandOutcome enqueue = cluster.Enqueue(victim, "elsewhere", "1");
        Assert.Equal((OutcomeKind.NotApplied, NotAppliedReason.CannotRespond), (enqueue.Kind, enqueue.Reason));
        CommandOutcome lease = cluster.Await(cluster.LeaseAsync(victim, "work", 1, waitMs: 0, leaseMs: 60_000), "a lease");
        Assert.Equal((OutcomeKind.NotApplied, NotAppliedReason.CannotRespond), (lease.Kind, lease.Reason));

        cluster.Network.TransferMicroseconds = 0;
        AwaitCaughtUp(cluster, victim);
        Assert.Equal(OutcomeKind.Applied, cluster.Enqueue(victim, "elsewhere", "2").Kind);
    }

    [Fact]
    public void OnlyCorruptedPagesAreFetchedAgain()
    {
        SimulatedCluster cluster = Loaded(53, jobs: 60);
        SimulatedNode victim = AFollower(cluster);
        cluster.Crash(victim, CrashMode.ProcessDeath);
        long length = victim.Disk.ReadAll(CheckpointPath).Length;
        for (long offset = length / 4; offset < length; offset += length / 8)
            victim.Disk.FlipBit(CheckpointPath, offset, 3);
        // Create the marker file that a node writes after it has read a corrupted page, so that the next start verifies all
        // pages.
        CreateMarker(victim, "damaged");
        cluster.Start(victim);
        AwaitCaughtUp(cluster, victim);
        Assert.Contains("local pages were corrupt", cluster.History, StringComparison.Ordinal);
        Assert.InRange(cluster.Network.TransferBytes, 1, 20 * BigBytes);
        Assert.False(victim.Disk.FileExists("/data/shard-0/damaged"));
    }

    [Fact]
    public void ADivergedNodeFetchesOnlyThePagesThatDiffer()
    {
        SimulatedCluster cluster = Loaded(54, jobs: 60);
        SimulatedNode victim = AFollower(cluster);
        cluster.Crash(victim, CrashMode.ProcessDeath);
        CreateMarker(victim, "repair");
        cluster.Start(victim);
        Assert.Equal(LogIndex.Zero, victim.Node!.Status().Shards[0].AppliedIndex);
        AwaitCaughtUp(cluster, victim);
        Assert.InRange(cluster.Network.TransferBytes, 0, 20 * BigBytes);
        Assert.False(victim.Disk.FileExists("/data/shard-0/repair"));
    }

    [Fact]
    public void ATransferCompletesWhileTheSendersCheckpointAdvances()
    {
        SimulatedCluster cluster = Loaded(55, jobs: 60);
        SimulatedNode victim = AFollower(cluster);
        cluster.Crash(victim, CrashMode.PowerLoss);
        cluster.Wipe(victim);
        cluster.Network.TransferMicroseconds = 8_000_000;
        var indexes = new HashSet<LogIndex>();
        cluster.AfterStep = () =>
        {
            if (victim.Node?.Status().Shards[0].Transfer is { } status)
                indexes.Add(status.Index);
        };
        cluster.Start(victim);
        for (int i = 0; i < 40; i++)
        {
            Load(cluster, 1);
            cluster.RunFor(6_000);
        }

        cluster.Network.TransferMicroseconds = 300;
        AwaitCaughtUp(cluster, victim);
        Assert.InRange(indexes.Count(index => index > LogIndex.Zero), 3, 20);

        // The receiver keeps the pages that it has fetched when it switches to a newer checkpoint, so it downloads the state only
        // once, plus the pages that changed later.
        Assert.InRange(cluster.Network.TransferBytes, 60 * BigBytes, 150 * BigBytes);
    }

    [Fact]
    public void AnotherPeerContinuesWhenTheSenderDies()
    {
        SimulatedCluster cluster = Loaded(56, jobs: 60, nodes: 5);
        SimulatedNode victim = AFollower(cluster);
        cluster.Crash(victim, CrashMode.PowerLoss);
        cluster.Wipe(victim);
        var died = new List<NodeId>();
        int responses = 0;
        cluster.Network.BeforeTransferResponse = from =>
        {
            if (died.Count == 2 || ++responses % 70 != 0)
                return;
            died.Add(from);
            cluster.Crash(cluster[from.Value], CrashMode.ProcessDeath);
        };
        cluster.Start(victim);
        cluster.RunUntil(() => died.Count == 2, "two senders died");
        cluster.RunUntil(() => victim.Node!.Status().Shards[0].AppliedIndex > LogIndex.Zero, "a third sender has sent the rest");
        Assert.InRange(cluster.Network.TransferBytes, 60 * BigBytes, 75 * BigBytes);
        foreach (NodeId id in died)
            cluster.Start(cluster[id.Value]);
        AwaitCaughtUp(cluster, victim);
    }

    [Fact]
    public void WithoutAPeerATransferWaitsAndThenResumes()
    {
        SimulatedCluster cluster = Loaded(57, jobs: 60);
        SimulatedNode victim = AFollower(cluster);
        cluster.Crash(victim, CrashMode.PowerLoss);
        cluster.Wipe(victim);
        int responses = 0;
        cluster.Network.BeforeTransferResponse = _ =>
        {
            if (++responses == 100)
                cluster.Network.Isolate(victim.Id);
        };
        cluster.Start(victim);
        cluster.RunUntil(
            () => victim.Node!.Status().Shards[0].Transfer is { Phase: "waiting", PagesDone: > 100 },
            "the transfer waits for a peer",
            180_000
        );
        cluster.RunFor(3_000);
        cluster.Network.Heal();
        AwaitCaughtUp(cluster, victim);
        Assert.InRange(cluster.Network.TransferBytes, 60 * BigBytes, 75 * BigBytes);
    }

    /// <summary>
    /// After the restart, the node opens its older checkpoint, replays the log, and fetches only the pages that it had not
    /// fetched before.
    /// </summary>
    [Fact]
    public void AKilledReceiverWithAnOlderStateResumesItsTransfer()
    {
        SimulatedCluster cluster = Loaded(64, jobs: 30);
        SimulatedNode behind = AFollower(cluster);
        cluster.Crash(behind, CrashMode.ProcessDeath);
        Load(cluster, 60);
        cluster.Start(behind);
        LogIndex own = behind.Node!.Parts.Files[new ShardId(0)].Newest!.Index;
        TransferStatus? half = null;
        cluster.RunUntil(
            () =>
                (half = behind.Node!.Status().Shards[0].Transfer) is { PagesNeeded: > 2_000 } status
                && status.PagesDone > status.PagesNeeded / 2,
            "half of the pages are fetched"
        );
        long first = cluster.Network.TransferBytes;
        cluster.Crash(behind, CrashMode.ProcessDeath);
        cluster.Start(behind);
        Assert.Equal(own, behind.Node!.Parts.Files[new ShardId(0)].Newest!.Index);
        AwaitCaughtUp(cluster, behind);
        long second = cluster.Network.TransferBytes - first;

        // In addition to the remaining pages, the node refetches the page table and the pages that were in flight or buffered at
        // the crash.
        Assert.InRange(second, 1, (half!.PagesNeeded * 4096L) - first + (10 * BigBytes));
    }

    /// <summary>
    /// After a restart, the node rereads the pages that it had already fetched in small steps, so that progress is visible and a
    /// stopping node does not have to wait for all of them.
    /// </summary>
    [Fact]
    public void ResumingReportsProgressAndEndsWhenTheNodeStops()
    {
        SimulatedCluster cluster = Loaded(65, jobs: 30);
        SimulatedNode behind = AFollower(cluster);
        cluster.Crash(behind, CrashMode.ProcessDeath);
        Load(cluster, 60);
        cluster.Start(behind);
        cluster.RunUntil(
            () => Transfer() is { PagesNeeded: > 2_000 } status && status.PagesDone > status.PagesNeeded / 2,
            "half of the pages are fetched"
        );
        long first = cluster.Network.TransferBytes;
        cluster.Crash(behind, CrashMode.ProcessDeath);
        cluster.Start(behind);
        behind.Loops!.Slow("checkpoint", 1_000, long.MaxValue / 2);
        for (long done = 0; done < 500; done = Transfer()!.PagesDone)
        {
            cluster.RunUntil(
                () => Transfer() is { Phase: "resuming" } status && status.PagesDone > done,
                "the node reads the pages it already has",
                1_000
            );
            Assert.InRange(Transfer()!.PagesDone - done, 1, 64);
        }

        Assert.InRange(Transfer()!.PagesNeeded, 1_000, 3_000);
        Assert.True(behind.Node!.Parts.Replica.Transfers.StopAsync().IsCompletedSuccessfully);
        cluster.RunUntil(() => Transfer() is null, "the transfer stops", 100);
        Assert.Equal(first, cluster.Network.TransferBytes);

        cluster.Crash(behind, CrashMode.ProcessDeath);
        cluster.Start(behind);
        AwaitCaughtUp(cluster, behind);
        Assert.InRange(cluster.Network.TransferBytes, first, 75 * BigBytes);

        TransferStatus? Transfer() => behind.Node?.Status().Shards[0].Transfer;
    }

    [Fact]
    public void StoppingANodeEndsItsTransferSynchronously()
    {
        SimulatedCluster cluster = Loaded(59, jobs: 20);
        SimulatedNode victim = AFollower(cluster);
        cluster.Crash(victim, CrashMode.PowerLoss);
        cluster.Wipe(victim);
        cluster.Start(victim);
        cluster.RunUntil(() => victim.Node!.Status().Shards[0].Transfer is { Phase: "fetching" }, "the node is fetching");
        Assert.True(victim.Node!.Parts.Replica.Transfers.StopAsync().IsCompletedSuccessfully);
        Assert.Null(victim.Node.Status().Shards[0].Transfer);
    }

    [Fact]
    public void ApplyLoadsACheckpointOnlyOnceConsensusKnowsOfIt()
    {
        SimulatedCluster cluster = Loaded(60, jobs: 20);
        SimulatedNode behind = AFollower(cluster);
        cluster.Crash(behind, CrashMode.ProcessDeath);
        Load(cluster, 14);
        cluster.Start(behind);
        AwaitInstalling(cluster, behind);
        LogIndex before = behind.Node!.Status().Shards[0].AppliedIndex;
        behind.Loops!.Hold("replica", cluster.Clock.MonotonicMicroseconds + 200_000);
        cluster.RunUntil(
            () => cluster.History.Contains(" installed, ", StringComparison.Ordinal),
            "the checkpoint is installed in the file",
            150
        );
        cluster.RunFor(20);
        Assert.Equal(before, behind.Node!.Status().Shards[0].AppliedIndex);
        AwaitCaughtUp(cluster, behind);
    }

    [Fact]
    public void AcceptedEntriesReachTheLogBeforeACheckpointReplacesIt()
    {
        SimulatedCluster cluster = Loaded(61, jobs: 20, nodes: 5);
        SimulatedNode leader = cluster.AwaitLeader();
        SimulatedNode behind = AFollower(cluster);
        SimulatedNode keeper = cluster.Nodes.Find(node => node != leader && node != behind)!;

        // Stall one node's checkpoint loop, so that the node keeps the log entries that the lagging follower will need.
        keeper.Loops!.Hold("checkpoint", long.MaxValue);
        cluster.Crash(behind, CrashMode.ProcessDeath);
        Load(cluster, 14);
        cluster.Start(behind);
        AwaitInstalling(cluster, behind);
        LogIndex installed = behind.Node!.Status().Shards[0].Transfer!.Index;
        behind.Loops!.Hold("checkpoint", cluster.Clock.MonotonicMicroseconds + 10_000_000);
        leader.Node!.Parts.Replica.Post(new HandOver(new ShardId(0), keeper.Id));
        LogIndex before = LastIndex(behind);
        cluster.RunUntil(() => LastIndex(behind) > before, "the node that retained the log leads and sends it");

        // Pause the lagging node's loops, so that it receives the rest of the log and learns that the fetched checkpoint is
        // installed in the same loop iteration.
        Assert.True(LastIndex(behind) < installed);
        behind.Loops!.Hold("replica", cluster.Clock.MonotonicMicroseconds + 100_000);
        behind.Loops!.Hold("checkpoint", cluster.Clock.MonotonicMicroseconds + 50_000);
        AwaitCaughtUp(cluster, behind);
        Assert.Contains(" installed, ", cluster.History, StringComparison.Ordinal);

        static LogIndex LastIndex(SimulatedNode node) => node.Node!.Parts.Replica.Shards[0].Raft.LastIndex;
    }

    [Fact]
    public void ApplyStaysBelowACheckpointUntilThatIsInstalledThoughTheLogHasCaughtUp()
    {
        SimulatedCluster cluster = Loaded(65, jobs: 20, nodes: 5);
        SimulatedNode leader = cluster.AwaitLeader();
        SimulatedNode behind = AFollower(cluster);
        SimulatedNode keeper = cluster.Nodes.Find(node => node != leader && node != behind)!;
        keeper.Loops!.Hold("checkpoint", long.MaxValue);
        cluster.Crash(behind, CrashMode.ProcessDeath);
        Load(cluster, 14);
        cluster.Start(behind);
        AwaitInstalling(cluster, behind);
        LogIndex installed = behind.Node!.Status().Shards[0].Transfer!.Index;
        behind.Loops!.Hold("checkpoint", cluster.Clock.MonotonicMicroseconds + 20_000_000);
        leader.Node!.Parts.Replica.Post(new HandOver(new ShardId(0), keeper.Id));
        cluster.RunUntil(
            () => behind.Node.Parts.Replica.Shards[0].Raft.CommitIndex > installed,
            "the node has the complete log",
            15_000
        );
        cluster.RunFor(500);
        Assert.Equal(installed.Previous, behind.Node.Parts.Applies[0].Store.AppliedIndex);
        behind.Loops.Hold("checkpoint", cluster.Clock.MonotonicMicroseconds);
        AwaitCaughtUp(cluster, behind);
        Assert.Contains(" installed, ", cluster.History, StringComparison.Ordinal);
    }

    /// <summary>
    /// The sender announces a state hash that does not match the pages. The pages are consistent with each other, so if they were
    /// installed, every later start would load the wrong state as the newest checkpoint.
    /// </summary>
    [Fact]
    public void AStateThatDiffersFromTheAnnouncedOneIsNotInstalled()
    {
        SimulatedCluster cluster = Loaded(66, jobs: 20);
        SimulatedNode behind = AFollower(cluster);
        cluster.Crash(behind, CrashMode.ProcessDeath);
        Load(cluster, 14);
        cluster.Network.RewriteTransferInfo = info =>
        {
            if (cluster.History.Contains("cannot be installed", StringComparison.Ordinal))
                return info;
            OfferedCheckpoint offered = CheckpointInfoCodec.Decode(info.Span)!.Value;
            return CheckpointInfoCodec.Encode(
                offered with
                {
                    Info = offered.Info with { StateHash = offered.Info.StateHash ^ 1 },
                }
            );
        };
        cluster.Start(behind);
        AwaitCaughtUp(cluster, behind);
        Assert.Contains("cannot be installed", cluster.History, StringComparison.Ordinal);
        cluster.Crash(behind, CrashMode.PowerLoss);
        cluster.Start(behind);
        AwaitCaughtUp(cluster, behind);
    }

    [Theory]
    [Trait("Category", "Long")]
    [InlineData(CrashMode.ProcessDeath)]
    [InlineData(CrashMode.PowerLoss)]
    public void TheReceiverDiesAtAnyOfItsDiskOperations(CrashMode mode)
    {
        for (int at = 0; at < 60; at += 4)
        {
            using SimulatedCluster cluster = Loaded(58, jobs: 12);
            SimulatedNode victim = AFollower(cluster);
            cluster.Crash(victim, CrashMode.ProcessDeath);
            Load(cluster, 12);
            bool crashed = false;
            cluster.NodeFailed = (node, exception) =>
            {
                if (!IsPlanned(exception))
                    return false;
                crashed = true;
                cluster.Crash(node, mode);
                return true;
            };
            cluster.Start(victim);
            cluster.RunUntil(() => victim.Node!.Status().Shards[0].Transfer is not null, "the transfer starts");
            victim.Disk.CrashAtOperation = victim.Disk.Operations + 1 + at;
            cluster.RunUntil(() => crashed || victim.Node!.IsReady, "the node has crashed or finished the transfer");
            victim.Disk.CrashAtOperation = null;
            if (crashed)
                cluster.Start(victim);
            AwaitCaughtUp(cluster, victim);
        }
    }

    private static bool IsPlanned(Exception exception) =>
        exception is SimulatedCrashException || (exception.InnerException is { } inner && IsPlanned(inner));

    private static void CreateMarker(SimulatedNode node, string name)
    {
        using IDiskFile mark = node.Disk.Open("/data/shard-0/" + name, create: true);
        mark.DataSync();
        node.Disk.SyncDirectory("/data/shard-0");
    }

    private static SimulatedCluster Loaded(ulong seed, int jobs, int nodes = 3)
    {
        var cluster = new SimulatedCluster(nodes, 1, seed, options => options with { CheckpointLogMiB = 1 });
        cluster.StartAll();
        Load(cluster, jobs);
        return cluster;
    }

    private static void Load(SimulatedCluster cluster, int jobs)
    {
        string big = $"\"{new string('x', BigBytes)}\"";
        for (int i = 0; i < jobs; i++)
        {
            cluster.Enqueue(cluster.AwaitLeader(), "work", big);
            cluster.RunFor(300);
        }
    }

    private static SimulatedNode AFollower(SimulatedCluster cluster)
    {
        SimulatedNode leader = cluster.AwaitLeader();
        return cluster.Nodes.Find(node => node != leader)!;
    }

    /// <summary>Waits until the node has fetched all pages of a checkpoint and begins to install it.</summary>
    private static void AwaitInstalling(SimulatedCluster cluster, SimulatedNode node)
    {
        cluster.RunUntil(() => node.Node!.Status().Shards[0].Transfer is { Phase: "installing" }, "all pages are fetched");
    }

    private static void AwaitCaughtUp(SimulatedCluster cluster, SimulatedNode node)
    {
        cluster.RunUntil(
            () =>
                node.Node!.IsReady
                && node.Node.Status().Shards[0].AppliedIndex == cluster.AwaitLeader().Node!.Status().Shards[0].LastIndex,
            $"node {node.Id} has caught up",
            60_000
        );
        cluster.AwaitSameState();
    }
}
