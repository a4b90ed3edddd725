using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Simulation.Tests;

/// <summary>
/// One copy of a node's hard state may be corrupted in any way. The other copy may be corrupted too only if the node detects at
/// startup that both are bad.
/// </summary>
public sealed class HardStateDamageTests : IDisposable
{
    private readonly SimulatedCluster _cluster = new(3, 1, seed: 67);
    private readonly DamageBudget _budget;
    private readonly StartJudge _judge;

    public HardStateDamageTests()
    {
        _budget = new DamageBudget(_cluster, shards: 1);
        var watch = new ClusterWatch(_cluster, 1, new Findings(_ => ""));
        _judge = new StartJudge(_budget, watch.Disks);
        _cluster.StartAll();
        SimulatedNode first = _cluster.AwaitLeader();
        _cluster.AwaitSameState();
        // Force a new term, so that the previous hard state differs from the current one.
        _cluster.Crash(first, CrashMode.ProcessDeath);
        _cluster.AwaitLeader();
        _cluster.Start(first);
        _cluster.AwaitSameState();
        _budget.Observe();
    }

    private SimulatedNode One => _cluster[1];

    private (int File, int Place) Newest => (0, StoredCopies.GenerationAtPlace(One.Disk, 0, 0) > StoredCopies.GenerationAtPlace(One.Disk, 0, 1) ? 0 : 1);

    public void Dispose() => _cluster.Dispose();

    [Fact]
    public void OneCopyMayBecomeAnything()
    {
        var random = new SplitMix64(5);
        var ways = new HashSet<DamageWay>();
        for (int turn = 0; turn < 60; turn++)
        {
            HardStateDamage damage = HardStateDamage.Draw(One.Disk, random)!;
            Assert.Null(DamageBudget.RefusesHardState(One.Disk, damage));
            damage.Do(One.Disk);
            _budget.Damage(One, DamagedParts.HardState);
            ways.Add(damage.Way);
            Assert.False(Restarts(), $"{damage}");
        }

        Assert.Equal(Enum.GetValues<DamageWay>().Length, ways.Count);
    }

    [Fact]
    public void WhereOneIsTooOldTheOtherOneStays()
    {
        (int _, int place) = Newest;
        Do(DamageWay.Stale, (0, place));
        foreach (DamageWay way in Enum.GetValues<DamageWay>()) Assert.NotNull(DamageBudget.RefusesHardState(One.Disk, Damage(way, (1, place))));
        // Copies in the other slot do not matter.
        Assert.Null(DamageBudget.RefusesHardState(One.Disk, Damage(DamageWay.Stale, (0, 1 - place))));
        Assert.False(Restarts());
    }

    [Fact]
    public void WhereOneIsBadTheOtherOneMayGoBadAndThatIsNoticed()
    {
        (int _, int place) = Newest;
        Do(DamageWay.Flipped, (0, place));
        Assert.NotNull(DamageBudget.RefusesHardState(One.Disk, Damage(DamageWay.Stale, (1, place))));
        Do(DamageWay.Zeroed, (1, place));
        Assert.True(Restarts());
    }

    [Fact]
    public void WhoTakesOlderPromisesIsFound()
    {
        (int _, int place) = Newest;
        Do(DamageWay.Stale, (0, place));
        Damage(DamageWay.Stale, (1, place)).Do(One.Disk);
        var violated = Assert.Throws<Checkers.PropertyViolatedException>(() => Restarts());
        Assert.Contains("node 1 had sent term", violated.Message, StringComparison.Ordinal);
    }

    private static HardStateDamage Damage(DamageWay way, (int File, int Place) copy) => new(way, copy.File, copy.Place, 30, StoredCopies.HardStates[0]);

    private void Do(DamageWay way, (int File, int Place) copy)
    {
        Assert.Null(DamageBudget.RefusesHardState(One.Disk, Damage(way, copy)));
        Damage(way, copy).Do(One.Disk);
        _budget.Damage(One, DamagedParts.HardState);
    }

    /// <summary>Restarts the node and returns true if it has lost its hard state.</summary>
    private bool Restarts()
    {
        _cluster.Crash(One, CrashMode.ProcessDeath);
        _judge.Begins(One);
        _cluster.Start(One);
        return _judge.Succeeds(One);
    }
}
