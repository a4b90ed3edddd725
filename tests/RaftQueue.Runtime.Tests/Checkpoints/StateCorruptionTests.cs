using RaftQueue.Pages;
using RaftQueue.Primitives;
using RaftQueue.Simulation;
using RaftQueue.TestKit;

namespace RaftQueue.Runtime.Tests;

/// <summary>Tests corrupted state pages that a running node reads on demand.</summary>
public sealed class StateCorruptionTests
{
    private const string Checkpoint = "/data/shard-0/checkpoint";
    private const string Marker = "/data/shard-0/damaged";

    [Fact]
    [Trait("Category", "Long")]
    public async Task ANodeThatReadsACorruptedPageStopsAndRecoversFromAPeer()
    {
        SimulatedCluster cluster = WithCheckpoints(seed: 61);
        SimulatedNode victim = cluster.Nodes.Find(node => node != cluster.AwaitLeader())!;
        long length = victim.Disk.ReadAll(Checkpoint).Length;
        for (long offset = 8192; offset < length; offset += 4096)
            victim.Disk.FlipBit(Checkpoint, offset + 100, 3);
        CheckpointCorruptedException stopped = Assert.Throws<CheckpointCorruptedException>(() => Load(cluster, 40));
        Assert.NotNull(stopped.Corruption.Page);
        Assert.True(victim.Node!.Completion.IsCompleted);
        Assert.Same(stopped, await victim.Node.Completion);
        Assert.Contains("a state page cannot be read; stopping the node", cluster.History, StringComparison.Ordinal);
        Assert.True(victim.Disk.FileExists(Marker));

        cluster.Crash(victim, CrashMode.PowerLoss);
        cluster.Start(victim);
        Assert.Contains(
            "no checkpoint is intact; the corrupt pages will be fetched from a peer",
            cluster.History,
            StringComparison.Ordinal
        );
        cluster.RunUntil(() => victim.Node!.IsReady, "the corrupted node is repaired");
        Load(cluster, 3);
        cluster.AwaitSameState();
        Assert.False(victim.Disk.FileExists(Marker));
    }

    /// <summary>
    /// Two nodes with corrupted checkpoints must recover from the third, which has everything that was acknowledged. Their own
    /// logs are intact but cannot rebuild the state, because the entries before the checkpoints have been discarded.
    /// </summary>
    [Fact]
    [Trait("Category", "Long")]
    public void TwoCorruptedNodesRecoverFromTheThird()
    {
        SimulatedCluster cluster = WithCheckpoints(seed: 65);
        SimulatedNode intact = cluster.AwaitLeader();
        List<SimulatedNode> victims = cluster.Nodes.FindAll(node => node != intact);
        foreach (SimulatedNode victim in victims)
        {
            cluster.Crash(victim, CrashMode.ProcessDeath);
            long length = victim.Disk.ReadAll(Checkpoint).Length;
            for (long offset = 8192; offset < length; offset += 4096)
                victim.Disk.FlipBit(Checkpoint, offset + 100, 3);
        }

        cluster.RunFor(5_000);
        Assert.Null(cluster.Leader());
        foreach (SimulatedNode victim in victims)
            cluster.Start(victim);
        cluster.RunUntil(() => cluster.Nodes.TrueForAll(node => node.Node!.IsReady), "all nodes are repaired", 60_000);
        Load(cluster, 3);
        cluster.AwaitSameState();
    }

    /// <summary>
    /// No node has all the data: one node has its state but lacks the entries that the other two committed, and those two have
    /// the entries in their logs but have lost the state that precedes them. The entries must still survive.
    /// </summary>
    [Theory]
    [InlineData(CrashMode.ProcessDeath)]
    [InlineData(CrashMode.PowerLoss)]
    [Trait("Category", "Long")]
    public void EntriesHeldOnlyByTwoCorruptedNodesAreNotLost(CrashMode mode)
    {
        SimulatedCluster cluster = WithCheckpoints(seed: 66);
        SimulatedNode intact = cluster.Nodes.Find(node => node != cluster.AwaitLeader())!;
        List<SimulatedNode> victims = cluster.Nodes.FindAll(node => node != intact);
        cluster.Crash(intact, mode);
        for (int i = 0; i < 3; i++)
            cluster.Enqueue(cluster.AwaitLeader(), "late", "1");
        long jobs = victims[0].Node!.Parts.Applies[0].Store.JobCount;
        foreach (SimulatedNode victim in victims)
        {
            cluster.Crash(victim, mode);
            Corrupt(victim, _ => true);
        }

        foreach (SimulatedNode node in cluster.Nodes)
            cluster.Start(node);
        cluster.RunUntil(() => cluster.Nodes.TrueForAll(node => node.Node!.IsReady), "all nodes are ready", 60_000);
        cluster.AwaitSameState();
        Assert.Equal(jobs, intact.Node!.Parts.Applies[0].Store.JobCount);
        Load(cluster, 3);
    }

    /// <summary>
    /// Every node has corrupted pages, but each page is intact on at least one node. The nodes must repair their state from each
    /// other.
    /// </summary>
    [Fact]
    [Trait("Category", "Long")]
    public void ThreeNodesWithDifferentCorruptedPagesRepairEachOther()
    {
        SimulatedCluster cluster = WithCheckpoints(seed: 67);
        cluster.Enqueue(cluster.AwaitLeader(), "late", "1");
        cluster.AwaitSameState();
        long jobs = cluster.Nodes[0].Node!.Parts.Applies[0].Store.JobCount;
        foreach (SimulatedNode node in cluster.Nodes)
            cluster.Crash(node, CrashMode.ProcessDeath);
        int corrupted = 0;
        foreach (SimulatedNode node in cluster.Nodes)
        {
            int before = corrupted;
            Corrupt(node, page =>
            {
                // Each node loses a different subset of the payload pages.
                if (page.AsSpan().IndexOf("xxxxxxxx"u8) < 0 || Crc32C.Compute(page) % 3 != (uint)node.Id.Value - 1)
                    return false;
                corrupted++;
                return true;
            });
            Assert.True(corrupted > before, "each node must have corrupted pages");
        }

        foreach (SimulatedNode node in cluster.Nodes)
            cluster.Start(node);
        Assert.Contains("no checkpoint is intact", cluster.History, StringComparison.Ordinal);
        cluster.RunUntil(() => cluster.Nodes.TrueForAll(node => node.Node!.IsReady), "all nodes are ready", 60_000);
        cluster.AwaitSameState();
        Assert.Equal(jobs, cluster.Nodes[0].Node!.Parts.Applies[0].Store.JobCount);
        Load(cluster, 3);
    }

    [Fact]
    [Trait("Category", "Long")]
    public void ACorruptedPageInTheNewestCheckpointFallsBackToThePreviousOne()
    {
        SimulatedCluster cluster = WithCheckpoints(seed: 62);
        SimulatedNode victim = cluster.Nodes.Find(node => node != cluster.AwaitLeader())!;
        cluster.Crash(victim, CrashMode.ProcessDeath);
        CorruptPagesOfTheNewestCheckpoint(victim.Disk);
        // On startup the node reads the queue's page, finds it corrupted, and then verifies all pages.
        cluster.Start(victim);
        Assert.Contains("corrupt checkpoint", cluster.History, StringComparison.Ordinal);
        Assert.True(victim.Disk.FileExists(Marker), "the marker must stay until a checkpoint is known to be intact");
        cluster.RunUntil(() => victim.Node!.IsReady, "the node is back");
        Assert.DoesNotContain("installed", cluster.History, StringComparison.Ordinal);
        cluster.AwaitSameState();
        Load(cluster, 20);
        Assert.False(victim.Disk.FileExists(Marker));
        cluster.AwaitSameState();
    }

    /// <summary>
    /// A node that replays a long log skips the old checkpoint entries in it. An idle cluster takes no further checkpoint by
    /// itself, so the node must request one to replace its corrupt checkpoint.
    /// </summary>
    [Fact]
    public void ANodeThatRebuildsItsStateFromTheLogGetsANewCheckpointInAnIdleCluster()
    {
        var cluster = new SimulatedCluster(3, 1, seed: 68, options => options with { CheckpointLogMiB = 1 });
        cluster.StartAll();
        Load(cluster, 7);
        for (int i = 0; i < 300; i++)
            cluster.Enqueue(cluster.AwaitLeader(), "late", "1");
        SimulatedNode victim = cluster.Nodes.Find(node => node != cluster.AwaitLeader())!;
        cluster.Crash(victim, CrashMode.ProcessDeath);
        Corrupt(victim, _ => true);

        cluster.Start(victim);
        cluster.RunUntil(() => victim.Node!.IsReady, "the node is back");
        Assert.DoesNotContain("installed", cluster.History, StringComparison.Ordinal);
        cluster.RunUntil(() => !victim.Disk.FileExists(Marker), "a new checkpoint has replaced the corrupt one", 30_000);
        cluster.AwaitSameState();

        LogIndex checkpoint = victim.Node!.Parts.Applies[0].Link.CheckpointIndex;
        cluster.RunFor(20_000);
        Assert.Equal(checkpoint, victim.Node!.Parts.Applies[0].Link.CheckpointIndex);
    }

    [Fact]
    public void ANodeStartsWithAnyPageCorrupted()
    {
        var cluster = new SimulatedCluster(3, 1, seed: 64, options => options with { CheckpointLogMiB = 1 });
        cluster.StartAll();
        string big = $"\"{new string('x', 150_000)}\"";
        for (int i = 0; i < 9; i++)
        {
            cluster.Await(cluster.EnqueueAsync(cluster.AwaitLeader(), "work", big, delayMs: 60_000 + i), "an enqueue");
            cluster.RunFor(1_500);
        }

        SimulatedNode victim = cluster.Nodes.Find(node => node != cluster.AwaitLeader())!;
        cluster.Crash(victim, CrashMode.ProcessDeath);
        byte[] content = victim.Disk.ReadAll(Checkpoint);
        int tried = 0;
        for (int offset = 8192; offset < content.Length; offset += 4096)
        {
            // Skip free slots and payload pages.
            ReadOnlySpan<byte> slot = content.AsSpan(offset, 4096);
            if (slot.IndexOfAnyExcept((byte)0) < 0 || slot.IndexOf("xxxxxxxx"u8) >= 0)
                continue;
            tried++;
            victim.Disk.FlipBit(Checkpoint, offset + 100, 3);
            cluster.Start(victim);
            cluster.Crash(victim, CrashMode.ProcessDeath);
            victim.Disk.FlipBit(Checkpoint, offset + 100, 3);
            victim.Disk.Delete(Marker);
        }

        Assert.InRange(tried, 8, 100);
    }

    [Fact]
    public void EverySimulatedNodeEvictsAndReadsBack()
    {
        SimulatedCluster cluster = WithCheckpoints(seed: 63);
        foreach (SimulatedNode node in cluster.Nodes)
        {
            PageCounters pages = node.Node!.Status().Shards[0].Pages;
            Assert.True(pages.Evictions > 0 && pages.ColdReads > 0 && pages.EvictionWrites > 0, $"{pages}");
            Assert.InRange(pages.ResidentPages, 1, 24);
        }
    }

    private static SimulatedCluster WithCheckpoints(ulong seed)
    {
        var cluster = new SimulatedCluster(3, 1, seed, options => options with { CheckpointLogMiB = 1 });
        cluster.StartAll();
        Load(cluster, 24);
        cluster.AwaitSameState();
        return cluster;
    }

    /// <summary>
    /// Flips a bit in each selected page slot of the checkpoint file, except the superblocks, and creates the marker that makes
    /// the next start verify all pages.
    /// </summary>
    private static void Corrupt(SimulatedNode victim, Func<byte[], bool> shouldCorrupt)
    {
        byte[] content = victim.Disk.ReadAll(Checkpoint);
        for (int offset = 8192; offset < content.Length; offset += 4096)
        {
            if (shouldCorrupt(content[offset..(offset + 4096)]))
                victim.Disk.FlipBit(Checkpoint, offset + 100, 3);
        }

        using IDiskFile mark = victim.Disk.Open(Marker, create: true);
        mark.DataSync();
        victim.Disk.SyncDirectory("/data/shard-0");
    }

    private static void Load(SimulatedCluster cluster, int enqueues)
    {
        string big = $"\"{new string('x', 200_000)}\"";
        for (int i = 0; i < enqueues; i++)
        {
            cluster.Enqueue(cluster.AwaitLeader(), "work", big);
            cluster.Await(cluster.LeaseAsync(cluster.AwaitLeader(), "work", 1, 0), "a lease");
            cluster.RunFor(300);
        }
    }

    /// <summary>
    /// Flips a bit in every slot that only the newest checkpoint uses, except for the page table, the root page and payloads.
    /// </summary>
    private static void CorruptPagesOfTheNewestCheckpoint(FakeDisk disk)
    {
        var wanted = new List<long>();
        byte[] content = disk.ReadAll(Checkpoint);
        for (int offset = 8192; offset < content.Length; offset += 4096)
        {
            // Each check reads the whole file, so skip the many blank slots and payload pages, which a start does not read.
            ReadOnlySpan<byte> page = content.AsSpan(offset, 4096);
            if (!page.ContainsAnyExcept((byte)0) || !page.Slice(1024, 3000).ContainsAnyExcept((byte)'x'))
                continue;
            disk.FlipBit(Checkpoint, offset + 100, 3);
            CheckpointCheckReport report = CheckpointCheck.Check(disk, Checkpoint, _ => { });
            disk.FlipBit(Checkpoint, offset + 100, 3);
            long newest = report.Checkpoints.Max(info => info.Index.Value);
            if (report.Corruptions is [{ Page.Value: > 1 } only] && only.CheckpointIndex == newest)
                wanted.Add(offset);
        }

        Assert.NotEmpty(wanted);
        foreach (long offset in wanted)
            disk.FlipBit(Checkpoint, offset + 100, 3);
    }
}
