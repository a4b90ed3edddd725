using RaftQueue.Pages;
using RaftQueue.Primitives;
using RaftQueue.Simulation;
using RaftQueue.TestKit;

namespace RaftQueue.Runtime.Tests;

/// <summary>
/// A node that finds corrupted pages while reading its checkpoint for a peer repairs them from other nodes and keeps running.
/// </summary>
public sealed class PageRepairTests
{
    private const string Checkpoint = "/data/shard-0/checkpoint";
    private const string Marker = "/data/shard-0/damaged";

    [Fact]
    public void CorruptionFoundWhileSendingIsRepaired()
    {
        SimulatedCluster cluster = Loaded(81);
        (SimulatedNode leader, SimulatedNode sender, SimulatedNode receiver) = Roles(cluster);
        int flipped = Corrupt(sender.Disk);
        long before = cluster.Network.TransferBytes;
        cluster.Start(receiver);
        cluster.RunUntil(
            () => receiver.Node!.IsReady && receiver.Node.Status().Shards[0].AppliedIndex > LogIndex.Zero,
            "the empty node has the state",
            60_000
        );
        cluster.RunUntil(
            () => CheckpointCheck.Check(sender.Disk, Checkpoint, _ => { }).IsClean,
            "the sender's pages are intact",
            60_000,
            everyMs: 50
        );
        Assert.True(sender.Node is not null && !sender.Node.Completion.IsCompleted, "the sender must have kept running");
        Assert.Contains("a read for a peer found a corrupt checkpoint", cluster.History, StringComparison.Ordinal);
        Assert.InRange(cluster.Network.TransferBytes - before, 1, (48 + (2 * flipped)) * 200_000);

        // The marker file that records the corruption stays, because the node has not verified all pages and a later checkpoint
        // inherits any corruption. The next start reads all pages, finds no corruption and removes the file.
        LogIndex written = sender.Node!.Status().Shards[0].Checkpoint.Index;
        Load(cluster, 10);
        Assert.NotEqual(written, sender.Node!.Status().Shards[0].Checkpoint.Index);
        Assert.True(sender.Disk.FileExists(Marker));
        cluster.Crash(sender, CrashMode.PowerLoss);
        cluster.Start(sender);
        Assert.False(sender.Disk.FileExists(Marker));
        Assert.DoesNotContain("no checkpoint is intact", cluster.History, StringComparison.Ordinal);
        cluster.RunUntil(() => cluster.Nodes.TrueForAll(node => node.Node!.IsReady), "all nodes are ready", 60_000);
        cluster.AwaitSameState();
    }

    /// <summary>
    /// A node finds corrupt pages in its own checkpoint while sending it to a peer. It must report its repair progress in the
    /// status for GET /v1/cluster, and use a single disk sync for replacement pages that arrive together.
    /// </summary>
    [Fact]
    public void RepairProgressIsReportedAndManyPagesShareOneSync()
    {
        SimulatedCluster cluster = Loaded(183);
        (SimulatedNode leader, SimulatedNode sender, SimulatedNode receiver) = Roles(cluster);
        int flipped = Corrupt(sender.Disk);
        cluster.Network.Cut(sender.Id, leader.Id);
        // The receiver must connect to the sender before the leader offers its own checkpoint.
        cluster.Network.Clog(leader.Id, receiver.Id, cluster.Clock.MonotonicMicroseconds + 10_000);
        cluster.Start(receiver);
        cluster.RunUntil(
            () => sender.Node!.Status().Shards[0].Repair is { Phase: "waiting" },
            "the sender found corruption and cannot reach a node with those pages",
            60_000
        );
        cluster.RunUntil(
            () => receiver.Node!.Status().Shards[0].Transfer is null && receiver.Node.IsReady,
            "the receiver has the pages from the leader",
            60_000
        );
        int syncs = 0;
        var seen = new List<RepairStatus>();
        cluster.AfterStep = () =>
        {
            if (sender.Node!.Status().Shards[0].Repair is { } status && (seen.Count == 0 || seen[^1] != status))
                seen.Add(status);
        };
        sender.Disk.OnOperation = (operation, path) => syncs += operation == DiskOperation.DataSync && path == Checkpoint ? 1 : 0;
        cluster.Network.Heal();
        cluster.RunUntil(
            () => sender.Node!.Status().Shards[0] is { Repair: null, Checkpoint.RepairedPages: > 0 },
            "all pages are repaired",
            60_000
        );
        Assert.Contains(seen, status => status is { Phase: "fetching", From.Value: > 0 });
        Assert.All(seen, status => Assert.InRange(status.PagesDone, 0, status.PagesNeeded));
        long repaired = sender.Node!.Status().Shards[0].Checkpoint.RepairedPages;
        Assert.InRange(repaired, 15, flipped);
        Assert.Equal(repaired, seen.Max(status => status.PagesNeeded));
        Assert.InRange(syncs, 1, 4);
        cluster.Crash(sender, CrashMode.PowerLoss);
        Assert.True(CheckpointCheck.Check(sender.Disk, Checkpoint, _ => { }).CorruptionCount <= flipped - repaired);
    }

    /// <summary>The background scrub finds corruption in pages that no request reads.</summary>
    [Fact]
    [Trait("Category", "Long")]
    public void CorruptionOfUnreadPagesIsFoundAndRepaired()
    {
        SimulatedCluster cluster = Loaded(86);
        cluster.AwaitSameState();
        SimulatedNode node = cluster.Nodes.Find(each => each != cluster.AwaitLeader())!;
        int flipped = Corrupt(node.Disk);
        cluster.RunUntil(
            () => CheckpointCheck.Check(node.Disk, Checkpoint, _ => { }).IsClean,
            "the node's pages are intact",
            60_000,
            everyMs: 500
        );
        Assert.Contains("background scrub found a corrupt checkpoint", cluster.History, StringComparison.Ordinal);
        Assert.InRange(node.Node!.Status().Shards[0].Checkpoint.RepairedPages, 1, flipped);
        Assert.False(node.Node.Completion.IsCompleted);
    }

    /// <summary>
    /// The disk is full when the node first tries to create the marker file that records the corruption. The node retries, and
    /// repairs the pages in the meantime.
    /// </summary>
    [Fact]
    public void AMarkerThatFailsOnAFullDiskIsCreatedLater()
    {
        SimulatedCluster cluster = Loaded(84);
        (_, SimulatedNode sender, SimulatedNode receiver) = Roles(cluster);
        Corrupt(sender.Disk);
        int rejected = 0;
        sender.Disk.OnOperation = (operation, path) =>
        {
            if (operation == DiskOperation.Create && path == Marker && rejected++ < 2)
                throw new DiskException("open", path, 28);
        };
        cluster.Start(receiver);
        cluster.RunUntil(
            () => CheckpointCheck.Check(sender.Disk, Checkpoint, _ => { }).IsClean,
            "the sender's pages are intact",
            60_000,
            everyMs: 50
        );
        cluster.RunUntil(() => sender.Disk.FileExists(Marker), "the marker file exists", 60_000);
        Assert.Equal(3, rejected);
        Assert.Contains("cannot create /data/shard-0/damaged: the disk is full", cluster.History, StringComparison.Ordinal);
        Assert.False(sender.Node!.Completion.IsCompleted);
    }

    /// <summary>
    /// Two of three nodes lose their checkpoints, but only their logs contain the last acknowledged entries. They must keep those
    /// logs, so that no acknowledged job is lost.
    /// </summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Category", "Long")]
    public void EntriesHeldOnlyByNodesWithoutCheckpointsAreNotLost(bool isGone)
    {
        SimulatedCluster cluster = Loaded(85);
        SimulatedNode leader = cluster.AwaitLeader();
        SimulatedNode[] others = [.. cluster.Nodes.Where(node => node != leader)];
        Load(cluster, 20); // The log now starts after a checkpoint on every node.
        cluster.AwaitSameState();
        Assert.All(cluster.Nodes, node =>
            Assert.True(node.Node!.Parts.Shared.Wal.Log(new ShardId(0)).FirstIndex > new LogIndex(1))
        );
        cluster.Network.Isolate(others[0].Id);
        for (int i = 0; i < 5; i++)
            Assert.Equal(OutcomeKind.Applied, cluster.Enqueue(leader, "late", $"{i}").Kind);
        foreach (SimulatedNode node in cluster.Nodes)
            cluster.Crash(node, CrashMode.ProcessDeath);
        foreach (SimulatedNode node in new[] { leader, others[1] })
        {
            if (isGone)
                node.Disk.Delete(Checkpoint);
            else
                for (long place = 0; place < 2; place++)
                    node.Disk.FlipBit(Checkpoint, (place * 4096) + 100, 3);
            Assert.NotEmpty(DirectoryCheck.Check(node.Disk, "/data", _ => { }).Problems);
        }

        cluster.Network.Heal();
        cluster.StartAll();
        cluster.RunUntil(() => cluster.Nodes.TrueForAll(node => node.Node!.IsReady), "all nodes are ready", 60_000);
        cluster.AwaitSameState();
        CommandOutcome lease = cluster.Await(
            cluster.LeaseAsync(cluster.AwaitLeader(), "late", 10, waitMs: 0, leaseMs: 60_000),
            "a lease"
        );
        Assert.Equal(["0", "1", "2", "3", "4"], TestCommands.Grants(lease).Select(grant => grant.Payload));
    }

    /// <summary>
    /// The only node with intact copies of the corrupted pages is unreachable. The node that found the corruption keeps its
    /// checkpoint, marks it as corrupted, and repairs it once the network heals.
    /// </summary>
    [Fact]
    public void PagesThatAreUnavailableNowAreRepairedLater()
    {
        SimulatedCluster cluster = Loaded(82);
        (SimulatedNode leader, SimulatedNode sender, SimulatedNode receiver) = Roles(cluster);
        Corrupt(sender.Disk);
        cluster.Network.Cut(sender.Id, leader.Id);
        cluster.Start(receiver);
        cluster.RunUntil(() => sender.Disk.FileExists(Marker), "the sender finds the corruption", 60_000);
        cluster.RunFor(3_000);
        Assert.False(CheckpointCheck.Check(sender.Disk, Checkpoint, _ => { }).IsClean);
        Assert.False(sender.Node!.Completion.IsCompleted);
        cluster.Network.Heal();
        cluster.RunUntil(
            () => CheckpointCheck.Check(sender.Disk, Checkpoint, _ => { }).IsClean,
            "the sender's pages are intact",
            60_000,
            everyMs: 50
        );
        Assert.True(sender.Disk.FileExists(Marker));
        cluster.RunUntil(() => cluster.Nodes.TrueForAll(node => node.Node!.IsReady), "all nodes are ready", 60_000);
        cluster.AwaitSameState();
    }

    /// <summary>
    /// A node's state is unconfirmed if it differs from another voter's and no majority has settled which is correct. The node
    /// does not serve its checkpoint during that time, but it must remember which pages need repair.
    /// </summary>
    [Fact]
    public void ARepairResumesAfterTheStateWasUnconfirmed()
    {
        SimulatedCluster cluster = Loaded(85);
        (SimulatedNode leader, SimulatedNode sender, SimulatedNode receiver) = Roles(cluster);
        Corrupt(sender.Disk);
        cluster.Network.Cut(sender.Id, leader.Id);
        // The receiver must connect to the sender before the leader offers its own checkpoint.
        cluster.Network.Clog(leader.Id, receiver.Id, cluster.Clock.MonotonicMicroseconds + 10_000);
        cluster.Start(receiver);
        cluster.RunUntil(
            () => sender.Node!.Status().Shards[0].Repair is { Phase: "waiting" },
            "the sender found corruption and cannot reach a node with those pages",
            60_000
        );
        long corruptedPages = sender.Node!.Status().Shards[0].Repair!.PagesNeeded;
        cluster.AfterStep = () => sender.Node!.Parts.Files.SetInDoubt(new ShardId(0), true);
        // The node with the corrupt pages (`sender`) retries their repair every ten seconds. By now the node that was fetching
        // its checkpoint may have the leader's state, including intact copies of those pages.
        cluster.RunFor(15_000);
        cluster.AfterStep = null;
        cluster.Network.Heal();
        cluster.RunUntil(
            () => sender.Node!.Status().Shards[0].Checkpoint.RepairedPages >= corruptedPages,
            "the corrupted pages that were found are repaired",
            60_000,
            everyMs: 50
        );
    }

    /// <summary>
    /// Picks the leader, a follower that will send its checkpoint, and a follower that is stopped and wiped so that it needs one.
    /// The wiped node contacts the sender first, because transfers prefer followers to the leader.
    /// </summary>
    private static (SimulatedNode Leader, SimulatedNode Sender, SimulatedNode Receiver) Roles(SimulatedCluster cluster)
    {
        SimulatedNode leader = cluster.AwaitLeader();
        SimulatedNode sender = cluster.Nodes.Find(node => node != leader)!;
        SimulatedNode receiver = cluster.Nodes.Find(node => node != leader && node != sender)!;
        cluster.Crash(receiver, CrashMode.PowerLoss);
        cluster.Wipe(receiver);
        return (leader, sender, receiver);
    }

    /// <summary>
    /// Flips a bit in every tenth checkpoint page that holds only job payloads. Normal operations do not read such pages.
    /// </summary>
    private static int Corrupt(FakeDisk disk)
    {
        byte[] content = disk.ReadAll(Checkpoint);
        int payloads = 0;
        int flipped = 0;
        for (int offset = 8192; offset + 4096 <= content.Length; offset += 4096)
        {
            if (content.AsSpan(offset + 512, 3000).IndexOfAnyExcept((byte)'x') >= 0 || payloads++ % 10 != 0)
                continue;
            disk.FlipBit(Checkpoint, offset + 1000, 3);
            flipped++;
        }

        Assert.InRange(flipped, 20, 1_000);
        return flipped;
    }

    private static SimulatedCluster Loaded(ulong seed)
    {
        var cluster = new SimulatedCluster(3, 1, seed, options => options with { CheckpointLogMiB = 1 });
        cluster.StartAll();
        Load(cluster, 24);
        cluster.AwaitSameState();
        return cluster;
    }

    private static void Load(SimulatedCluster cluster, int jobs)
    {
        string big = $"\"{new string('x', 200_000)}\"";
        for (int i = 0; i < jobs; i++)
        {
            cluster.Enqueue(cluster.AwaitLeader(), "work", big);
            cluster.RunFor(300);
        }
    }
}
