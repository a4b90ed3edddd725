using RaftQueue.Primitives;

namespace RaftQueue.Checkers.Tests;

public sealed class RaftCheckerTests
{
    private static readonly ShardId Shard = new(0);
    private static readonly NodeId One = new(1);
    private static readonly NodeId Two = new(2);

    private readonly RaftChecker _checker = new();

    [Fact]
    public void ATermHasOneLeader()
    {
        _checker.OnElected(Shard, 3, One);
        _checker.OnElected(Shard, 3, One);
        _checker.OnElected(Shard, 4, Two);
        _checker.OnElected(new ShardId(1), 3, Two);
        Fails(() => _checker.OnElected(Shard, 3, Two), "lead term 3");
    }

    [Fact]
    public void ANodeVotesOncePerTermEvenAcrossARestart()
    {
        var incarnation = new Incarnation(7);
        _checker.OnHardState(Shard, incarnation, One, 3, NodeId.None);
        _checker.OnHardState(Shard, incarnation, One, 3, Two);
        _checker.OnHardState(Shard, incarnation, One, 3, Two);
        Fails(() => _checker.OnHardState(Shard, incarnation, One, 3, One), "voted for both 2 and 1");
        // A wiped node has a new incarnation (data directory id), so its vote in the same term does not count as a second vote.
        _checker.OnHardState(Shard, new Incarnation(8), One, 3, One);
    }

    [Fact]
    public void ALostVoteStillCounts()
    {
        var incarnation = new Incarnation(7);
        _checker.OnHardState(Shard, incarnation, One, 3, Two);
        _checker.OnHardState(Shard, incarnation, One, 3, NodeId.None);
        Fails(() => _checker.OnHardState(Shard, incarnation, One, 3, One), "voted for both 2 and 1");
    }

    [Fact]
    public void TermsNeverDecrease()
    {
        var incarnation = new Incarnation(7);
        _checker.OnHardState(Shard, incarnation, One, 3, Two);
        Fails(() => _checker.OnHardState(Shard, incarnation, One, 2, NodeId.None), "back to 2");
    }

    [Fact]
    public void LogsMatch()
    {
        _checker.OnLogEntry(Shard, One, 1, 5, 50, 40);
        _checker.OnLogEntry(Shard, Two, 1, 5, 50, 40);
        _checker.OnLogEntry(Shard, Two, 2, 5, 51, 40);
        Fails(() => _checker.OnLogEntry(Shard, Two, 1, 5, 52, 40), "a different entry 5");
        Fails(() => _checker.OnLogEntry(Shard, Two, 1, 5, 50, 41), "before index 5");
    }

    [Fact]
    public void ACommittedEntryNeverChanges()
    {
        _checker.OnCommitted(Shard, One, 5, 50);
        _checker.OnCommitted(Shard, Two, 5, 50);
        Fails(() => _checker.OnCommitted(Shard, Two, 5, 51), "committed a different entry 5");
    }

    [Fact]
    public void AllNodesHaveTheSameStateAtAnIndex()
    {
        _checker.OnApplied(Shard, One, 5, 50);
        Fails(() => _checker.OnApplied(Shard, Two, 5, 51), "state hash");
        _checker.OnPagesHash(Shard, One, 5, 50);
        Assert.False(_checker.OnPagesHash(Shard, One, 5, 50));
        Assert.True(_checker.OnPagesHash(Shard, Two, 5, 50));
        Fails(() => _checker.OnPagesHash(Shard, Two, 5, 51), "node 2 has different pages at index 5");
        Fails(() => _checker.OnPagesHash(Shard, NodeId.None, 5, 51), "the replayed log has different pages at index 5");
    }

    private static void Fails(Action act, string finding)
    {
        var violated = Assert.Throws<PropertyViolatedException>(act);
        Assert.Equal("P10", violated.Property);
        Assert.Contains(finding, violated.Message, StringComparison.Ordinal);
    }
}
