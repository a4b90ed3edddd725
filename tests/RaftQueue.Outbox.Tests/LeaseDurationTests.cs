namespace RaftQueue.Outbox.Tests;

public sealed class LeaseDurationTests
{
    [Fact]
    public void TheLeaseCoversSlowStatementsUntilTheyHaveStopped()
    {
        var duration = new LeaseDuration();
        int After(int neededSeconds, int atSeconds)
        {
            duration.Observe(TimeSpan.FromSeconds(neededSeconds), atSeconds * 1000L);
            return duration.Seconds;
        }

        Assert.Equal(10, After(neededSeconds: 2, atSeconds: 2));
        Assert.Equal(30, After(neededSeconds: 15, atSeconds: 17));
        Assert.Equal(30, After(neededSeconds: 2, atSeconds: 19));
        Assert.Equal(10, After(neededSeconds: 2, atSeconds: 400));
        Assert.Equal(160, After(neededSeconds: 3_600, atSeconds: 4_000));
    }
}
