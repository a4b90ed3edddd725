namespace RaftQueue.Simulation.Tests;

public sealed class SlowClusterTests
{
    /// <summary>In these clusters, balancing kept handing a shard to a distant node that lost every election.</summary>
    [Theory]
    [Trait("Category", "Long")]
    [InlineData(241855781912052)]
    [InlineData(241855781912074)]
    public void BalancingStopsWhenThePreferredLeaderCannotWin(ulong replay) => Assert.Null(SlowProperty.FindFailure(replay));
}
