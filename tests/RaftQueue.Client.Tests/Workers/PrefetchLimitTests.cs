namespace RaftQueue.Client.Tests;

/// <summary>Tests the estimate of how many jobs a worker can start within 50 ms.</summary>
public sealed class PrefetchLimitTests
{
    private readonly PrefetchLimit _limit = new(concurrency: 10, maxPrefetch: 200);

    [Fact]
    public void NothingIsPrefetchedBeforeAHandlerHasEnded() => Assert.Equal(0, _limit.Jobs);

    [Theory]
    [InlineData(0, 200)]
    [InlineData(1, 200)]
    [InlineData(20, 25)]
    [InlineData(50, 10)]
    [InlineData(51, 0)]
    public void TheLimitFollowsTheDurationOfTheHandlers(int durationMs, int expected)
    {
        _limit.OnDrained(started: 1000, TimeSpan.FromMilliseconds(1));
        _limit.OnHandled(TimeSpan.FromMilliseconds(durationMs));
        Assert.Equal(expected, _limit.Jobs);
    }

    [Fact]
    public void HandlersThatCompeteForTheProcessorLowerTheLimit()
    {
        _limit.OnHandled(TimeSpan.FromMilliseconds(5));
        _limit.OnDrained(started: 20, TimeSpan.FromMilliseconds(100));
        Assert.Equal(10, _limit.Jobs);
    }

    [Fact]
    public void ASlowHandlerSuspendsPrefetchingUntilFastOnesHaveFollowed()
    {
        _limit.OnHandled(TimeSpan.FromMilliseconds(1));
        _limit.OnHandled(TimeSpan.FromSeconds(5));
        _limit.OnDrained(started: 0, TimeSpan.FromMilliseconds(100));
        Assert.Equal(0, _limit.Jobs);
        for (int i = 0; i < 20; i++)
            _limit.OnHandled(TimeSpan.FromMilliseconds(1));
        Assert.Equal(1, _limit.Jobs);
    }
}
