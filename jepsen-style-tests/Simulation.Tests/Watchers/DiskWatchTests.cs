using RaftQueue.Checkers;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.Simulation.Tests;

/// <summary>
/// Tests that <c>DiskWatch</c> reports a violation when a node treats a log entry, term or vote as durable although its simulated
/// disk has not synced it.
/// </summary>
public sealed class DiskWatchTests : IDisposable
{
    private static readonly ShardId Shard = new(0);

    private readonly SimulatedCluster _cluster = new(3, 1, seed: 62);
    private readonly DiskWatch _watch;

    public DiskWatchTests()
    {
        _watch = new DiskWatch(_cluster);
        _cluster.StartAll();
        for (int i = 0; i < 5; i++)
            _cluster.Enqueue(_cluster.AwaitLeader(), "work", $"{i}");
        _cluster.AwaitSameState();
    }

    private SimulatedNode One => _cluster[1];

    private Node Running => One.Node!;

    public void Dispose() => _cluster.Dispose();

    [Fact]
    public void EntriesConsideredDurableMustBeOnTheMedium()
    {
        LogIndex last = Running.Parts.Replica.Shards[0].Raft.DurableIndex;
        (string? path, int offset, int bytes) = Running.Parts.Shared.Wal.LocationOf(Shard, last)!.Value;
        byte[] held = One.Disk.ReadAll(path!)[offset..(offset + bytes)];
        One.Disk.Open(path!, create: false).WriteAt(offset, held);
        Fails(
            () => _watch.Check(One, Running, hasCheckpoint: true),
            $"node 1 considers entry {last} of shard 0 durable, but the medium does not have it"
        );
        One.Disk.Open(path!, create: false).DataSync();
        _watch.Check(One, Running, hasCheckpoint: true);
    }

    [Fact]
    public void ATermAndAVoteMustBeDurableBeforeTheyAreSent()
    {
        Incarnation incarnation = Running.Parts.Shared.Incarnation;
        Term term = Running.Parts.Replica.Shards[0].Raft.Term;
        _watch.OnMessageSent(One.Id, incarnation, Shard, term, NodeId.None);
        Fails(
            () => _watch.OnMessageSent(One.Id, incarnation, Shard, new Term(term.Value + 1), NodeId.None),
            $"sends a message in term {term.Value + 1} of shard 0"
        );
        Fails(() => _watch.OnMessageSent(One.Id, incarnation, Shard, term, new NodeId(9)), "votes for 9, but the medium has");
        const string Path = "/data/hardstate-b";
        IDiskFile copy = One.Disk.Open(Path, create: false);
        copy.WriteAt(0, new byte[copy.Length]);
        _watch.OnMessageSent(One.Id, new Incarnation(7), Shard, term, NodeId.None);
        copy.DataSync();
        Fails(
            () => _watch.OnMessageSent(One.Id, new Incarnation(8), Shard, term, NodeId.None),
            $"the medium has no intact copy in {Path}"
        );
        // The check skips a copy of the hard state that the simulator corrupted on purpose, so this call must not fail.
        One.Disk.FlipBit(Path, 30, 1);
        _watch.OnMessageSent(One.Id, new Incarnation(8), Shard, term, NodeId.None);
    }

    private static void Fails(Action act, string expected)
    {
        var violated = Assert.Throws<PropertyViolatedException>(act);
        Assert.Equal("P10", violated.Property);
        Assert.Contains(expected, violated.Message, StringComparison.Ordinal);
    }
}
