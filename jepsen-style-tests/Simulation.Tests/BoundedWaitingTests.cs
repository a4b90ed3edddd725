namespace RaftQueue.Simulation.Tests;

public sealed class BoundedWaitingTests
{
    [Theory]
    [Trait("Category", "Long")]
    [InlineData(6)] // A queue that is polled without a wait, and a reservation for a job of a lower priority.
    [InlineData(9)] // A borrowed permit that was returned before the worker's next request.
    [InlineData(12)] // A job whose two limits other shards keep exhausted.
    [InlineData(21)] // Two queues that share a limit in a cluster of four shards.
    [InlineData(346)] // A job that needs a slow rate and a concurrency limit.
    [InlineData(447)] // Reservations for one job after another, while it is another queue's turn.
    public void NoJobStarves(ulong replay) => Assert.Null(WaitingProperty.FindFailure(replay));
}
