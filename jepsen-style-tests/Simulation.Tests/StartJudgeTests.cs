using RaftQueue.Checkers;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.TestKit;

namespace RaftQueue.Simulation.Tests;

/// <summary>
/// A node may fail to start, lose its hard state or report corruption only if its disk justifies it. Otherwise the checker
/// reports a violation.
/// </summary>
public sealed class StartJudgeTests : IDisposable
{
    private const string Checkpoint = "/data/shard-0/checkpoint";
    private const int BlockBytes = 4096;

    private readonly SimulatedCluster _cluster = new(3, 1, seed: 66);
    private readonly DamageBudget _budget;
    private readonly StartJudge _judge;

    public StartJudgeTests()
    {
        _budget = new DamageBudget(_cluster, shards: 1);
        _judge = new StartJudge(_budget, new DiskWatch(_cluster));
        _cluster.StartAll();
        for (int i = 0; i < 5; i++) _cluster.Enqueue(_cluster.AwaitLeader(), "work", $"{i}");
        _cluster.AwaitSameState();
        _budget.Observe();
        _cluster.Crash(One, CrashMode.ProcessDeath);
    }

    private SimulatedNode One => _cluster[1];

    public void Dispose() => _cluster.Dispose();

    [Fact]
    public void OneCopyOfEachIsEnough()
    {
        Flip("/data/identity", DamagedParts.Identity);
        Flip("/data/hardstate-b", DamagedParts.HardState);
        Assert.False(Starts());
        Assert.Equal(DamagedParts.None, StoredCopies.DamageOn(One.Disk));
        Assert.Equal((1, 1, 0), (_judge.Judged, _judge.Damaged, _judge.Excused));
    }

    [Fact]
    public void WithoutAnIdentityItDoesNotStart()
    {
        Flip("/data/identity", DamagedParts.Identity);
        Flip("/data/identity-copy", DamagedParts.Identity);
        _judge.Begins(One);
        Exception fails = Assert.Throws<NodeStartException>(() => _cluster.Start(One));
        Assert.True(_judge.Fails(One, fails, mayCrash: false));
        Assert.Equal(["both copies of the identity corrupted"], _judge.Failed.Keys);
    }

    [Fact]
    public void NoOtherDamageKeepsItFromStarting()
    {
        Flip("/data/identity", DamagedParts.Identity);
        Flip("/data/hardstate-a", DamagedParts.HardState);
        Flip(Segment(), DamagedParts.Log);
        _judge.Begins(One);
        One.BeginLife();
        var fails = new NodeStartException("no", new Storage.StorageDamagedException("a log"));
        Finds(() => _judge.Fails(One, fails, mayCrash: true), "failed to start, and its disk gives no reason");
        Finds(() => _judge.Fails(One, new NodeStartException("no", new DiskException("write", "/data/x", 5)), mayCrash: true), "gives no reason");
    }

    [Fact]
    public void PromisesAreForgottenWhenBothCopiesAreBadAndOnlyThen()
    {
        Flip("/data/hardstate-a", DamagedParts.HardState);
        Flip("/data/hardstate-b", DamagedParts.HardState);
        Assert.True(Starts());
        // This time the checker has not seen that both copies were bad.
        _cluster.Crash(One, CrashMode.ProcessDeath);
        _judge.Begins(_cluster[2]);
        _cluster.Start(One);
        Finds(() => _judge.Succeeds(One), "lost its term and vote although a copy was intact");
    }

    [Fact]
    public void WhatNobodyDamagedIsNotCalledDamaged()
    {
        // Write as a node would, so that the simulator records no corruption.
        using (IDiskFile file = One.Disk.Open(Segment(), create: false)) file.WriteAt(4_096, new byte[4_096]);
        Finds(() => Starts(), "reports a corrupted log although no fault was injected");
    }

    /// <summary>The node deleted the corrupt checkpoint, but a power loss undid the deletion.</summary>
    [Fact]
    public void ADamagedCheckpointMayBeFoundAgain()
    {
        _cluster.Start(One);
        _cluster.AwaitSameState();
        _cluster.AwaitLeader().Node!.Parts.Replica.Post(new NameCheckpoint(new ShardId(0)));
        _cluster.RunUntil(() => One.Node!.Status().Shards[0].Checkpoint.Index != LogIndex.Zero, "a checkpoint is written");
        _cluster.Crash(One, CrashMode.ProcessDeath);
        for (long block = 2; block * BlockBytes < One.Disk.UsedLengthOf(Checkpoint); block++) One.Disk.FlipBit(Checkpoint, (block * BlockBytes) + 30, 1);
        _budget.Damage(One, DamagedParts.Checkpoints);
        byte[] before = One.Disk.ReadAll(Checkpoint);
        Starts();
        Assert.Contains(One.Node!.Parts.Files[new ShardId(0)].Damage, damage => damage.CheckpointIndex is not null);
        _cluster.Crash(One, CrashMode.ProcessDeath);
        using (IDiskFile file = One.Disk.Open(Checkpoint, create: false)) file.WriteAt(0, before);
        _judge.Begins(One);
        _cluster.Start(One);
        One.Damaged = DamagedParts.None; // no corruption was injected since the last start
        Finds(() => new StartJudge(_budget, new DiskWatch(_cluster)).Succeeds(One), "has a corrupted checkpoint although no fault was injected");
        Assert.False(_judge.Succeeds(One));
    }

    private bool Starts()
    {
        _judge.Begins(One);
        _cluster.Start(One);
        return _judge.Succeeds(One);
    }

    private string Segment() => $"/data/wal/{One.Disk.ListFiles("/data/wal").First(name => name.EndsWith(".seg", StringComparison.Ordinal))}";

    private void Flip(string path, DamagedParts part)
    {
        One.Disk.FlipBit(path, 30, 1);
        _budget.Damage(One, part);
    }

    private static void Finds(Action act, string says)
    {
        var violated = Assert.Throws<PropertyViolatedException>(act);
        Assert.Equal("P10", violated.Property);
        Assert.Contains(says, violated.Message, StringComparison.Ordinal);
    }
}
