using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.TestKit;

namespace RaftQueue.Simulation.Tests;

/// <summary>
/// Tests the guarantees and limits of the quorum-memory durability mode (docs/reference/consistency.md). <c>CorruptionBudget</c>,
/// which decides whether a fault may be injected, must reject exactly the power losses that those guarantees do not cover.
/// </summary>
public sealed class QuorumMemoryTests : IDisposable
{
    private const ulong LosesAll = 2;

    private readonly SimulatedCluster _cluster = new(3, 1, seed: 70, options =>
        options with
        {
            Durability = Durability.QuorumMemory,
        }
    );
    private readonly CorruptionBudget _budget;
    private readonly SimulatedNode _leader;
    private readonly SimulatedNode _follower;
    private readonly SimulatedNode _lagging;

    public QuorumMemoryTests()
    {
        _budget = new CorruptionBudget(_cluster, shards: 1) { RepliesFromMemory = true };
        _cluster.StartAll();
        _leader = _cluster.AwaitLeader();
        _cluster.AwaitSameState();
        _cluster.RunFor(200);
        _budget.Observe();
        _follower = _cluster.Nodes.Find(node => node != _leader)!;
        _lagging = _cluster.Nodes.Find(node => node != _leader && node != _follower)!;
    }

    public void Dispose() => _cluster.Dispose();

    [Fact]
    public void TheDeathOfAllProcessesLosesNothing()
    {
        (LogIndex Index, Term Term) entry = EnqueueAcknowledged();
        foreach (SimulatedNode node in _cluster.Nodes)
            _cluster.Crash(node, CrashMode.ProcessDeath);
        _cluster.StartAll();
        Assert.True(Has(_cluster.AwaitLeader(), entry));
    }

    [Fact]
    public void APowerLossIsCoveredIfTheOtherNodesHaveTheLostEntries()
    {
        (LogIndex Index, Term Term) entry = EnqueueAcknowledged();
        _cluster.RunUntil(
            () => _budget.RejectsPowerLoss(_follower) is null,
            "all nodes have the entry and know that it is committed",
            30
        );
        Assert.True(StoredCopies.HasUnsyncedLog(_follower.Disk));
        _budget.LosesPower(_follower);
        Assert.Equal(1, _budget.TailsLost);
        Assert.NotNull(_budget.RejectsPowerLoss(_lagging));
        LoseTail(_follower);
        _cluster.Start(_follower);
        _cluster.Network.Isolate(_leader.Id);
        _cluster.RunUntil(() => _cluster.Leader() is { } next && next != _leader, "the other nodes elect a leader");
        Assert.True(Has(_cluster.Leader()!, entry));
    }

    [Fact]
    public void OnePowerLossLosesAnEntryThatTheThirdNodeNeverHad()
    {
        _cluster.Network.Isolate(_lagging.Id);
        (LogIndex Index, Term Term) entry = EnqueueAcknowledged();
        Assert.NotNull(_budget.RejectsPowerLoss(_follower));
        LoseTail(_follower);
        _cluster.Network.Heal();
        _cluster.Start(_follower);
        _cluster.Network.Isolate(_leader.Id);
        _cluster.RunUntil(() => _cluster.Leader() is { } next && next != _leader, "the other nodes elect a leader");
        Assert.False(Has(_cluster.Leader()!, entry));
    }

    [Fact]
    public void SyncedEntriesSurviveAPowerLoss()
    {
        _cluster.Network.Isolate(_lagging.Id);
        EnqueueAcknowledged();
        _cluster.RunFor(60);
        Assert.Null(_budget.RejectsPowerLoss(_follower));
        _budget.LosesPower(_follower);
        Assert.Equal(0, _budget.TailsLost);
    }

    /// <summary>Enqueues a job and returns the index and term of its acknowledged entry.</summary>
    private (LogIndex Index, Term Term) EnqueueAcknowledged()
    {
        CommandOutcome outcome = _cluster.Enqueue(_leader, "work", "answered");
        Assert.Equal(OutcomeKind.Applied, outcome.Kind);
        return (outcome.Index, TermAt(_leader, outcome.Index)!.Value);
    }

    private static bool Has(SimulatedNode node, (LogIndex Index, Term Term) entry) => TermAt(node, entry.Index) == entry.Term;

    private static Term? TermAt(SimulatedNode node, LogIndex index) =>
        node.Node!.Parts.Shared.Wal.Log(new ShardId(0)).TermAt(index);

    /// <summary>Cuts the node's power with a seed that discards all unsynced data.</summary>
    private void LoseTail(SimulatedNode node)
    {
        _cluster.Crash(node, CrashMode.PowerLoss, new SplitMix64(LosesAll));
        Assert.DoesNotContain(node.Disk.ListFiles("/data/wal"), name =>
            node.Disk.ReadAll($"/data/wal/{name}").AsSpan().IndexOf("answered"u8) >= 0
        );
    }
}
