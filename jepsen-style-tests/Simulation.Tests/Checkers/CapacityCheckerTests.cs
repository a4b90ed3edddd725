using RaftQueue.Primitives;

namespace RaftQueue.Checkers.Tests;

public sealed class CapacityCheckerTests
{
    [Fact]
    public void InFlightRequestsDoNotExceedANodesCapacity()
    {
        CapacityChecker.Requests(new NodeId(1), inFlight: 8, capacity: 8);
        var violated = Assert.Throws<PropertyViolatedException>(() =>
            CapacityChecker.Requests(new NodeId(1), inFlight: 9, capacity: 8)
        );
        Assert.Equal("P11", violated.Property);
        Assert.Contains("node 1 has 9 requests in flight, but its capacity is 8", violated.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void WaitingRequestsAndStoredStateAreBounded()
    {
        var node = new NodeId(2);
        CapacityChecker.Waiting(node, "reads", waiting: 3, capacity: 3);
        Assert.StartsWith(
            "P11: 4 reads",
            Assert.Throws<PropertyViolatedException>(() => CapacityChecker.Waiting(node, "reads", 4, 3)).Message,
            StringComparison.Ordinal
        );
        CapacityChecker.State(node, default, pages: 1_000_000, highWater: 0, slack: 10);
        CapacityChecker.State(node, default, pages: 110, highWater: 100, slack: 10);
        Assert.Throws<PropertyViolatedException>(() => CapacityChecker.State(node, default, 111, 100, 10));
        CapacityChecker.Keys(node, default, keys: 7, limit: 7);
        Assert.Throws<PropertyViolatedException>(() => CapacityChecker.Keys(node, default, 8, 7));
    }
}
