using RaftQueue.Primitives;

namespace RaftQueue.Checkers.Tests;

public sealed class LogDurabilityCheckerTests
{
    private static readonly ShardId Shard = new(0);
    private static readonly NodeId One = new(1);

    private readonly LogDurabilityChecker _checker = new();

    [Fact]
    public void ANodeThatLostStoredEntriesDoesNotVote()
    {
        var incarnation = new Incarnation(7);
        _checker.OnStored(Shard, incarnation, 12);
        _checker.OnStored(Shard, incarnation, 10);
        _checker.OnStart(Shard, incarnation, One, 12, mayVote: true);
        _checker.OnStart(Shard, incarnation, One, 11, mayVote: false);
        // Starting with an empty log is not a violation for a wiped node, which has a new incarnation (data directory id), or for
        // another shard.
        _checker.OnStart(Shard, new Incarnation(8), One, 0, mayVote: true);
        _checker.OnStart(new ShardId(1), incarnation, One, 0, mayVote: true);
        var violated = Assert.Throws<PropertyViolatedException>(() =>
            _checker.OnStart(Shard, incarnation, One, 11, mayVote: true)
        );
        Assert.Equal("P10", violated.Property);
        Assert.Contains("up to 11, had stored it up to 12", violated.Message, StringComparison.Ordinal);
    }
}
