using RaftQueue.Client;
using RaftQueue.Push;

namespace RaftQueue.Cli.Tests;

public sealed class ThrottlingTests
{
    [Fact]
    public void AWindowHalvesAndThenProbesAtMostEightSecondsApart()
    {
        var window = new ConcurrencyWindow(10);
        List<int> sizes = [];
        for (window.InFlight = 10; window.InFlight > 0; window.InFlight--)
        {
            window.Decrease(nowMs: 0);
            sizes.Add(window.Size);
        }

        List<long> probes = [];
        for (long nowMs = 0; nowMs < 32_000; nowMs++)
        {
            window.InFlight = window.CapacityAt(nowMs);
            if (window.InFlight == 0)
                continue;
            probes.Add(nowMs);
            window.Decrease(nowMs);
            window.InFlight = 0;
        }

        Assert.Equal([5, 2, 1], sizes.Distinct());
        Assert.Equal([250, 750, 1750, 3750, 7750, 15_750, 23_750, 31_750], probes);
    }

    [Theory]
    [InlineData(1, 1, 1)]
    [InlineData(10, 9, 11)]
    [InlineData(1000, 14, 18)]
    public void AWindowRecoversGradually(int maxSize, int minRounds, int maxRounds)
    {
        var window = new ConcurrencyWindow(maxSize) { InFlight = 1 };
        while (window.ProbeIntervalMs == 0)
            window.Decrease(nowMs: 0);
        int rounds = 0;
        for (; window.IsReduced && rounds <= maxRounds; rounds++)
        {
            for (int requests = window.Size; requests > 0; requests--)
                window.Increase();
        }

        Assert.InRange(rounds, minRounds, maxRounds);
        Assert.Equal(maxSize, window.Size);
    }

    [Fact]
    public void ASlowQueueLimitsOnlyEveryOtherLeaseRequest()
    {
        var throttle = new QueueThrottle(concurrency: 4, isEndpointDown: () => false, TextWriter.Null);
        throttle.OnFailed("sms", TimeSpan.Zero, "HTTP 502");
        Assert.Equal([("sms mail", 2, 0), ("mail", 4, 50)], [Next(), Next()]);
        Assert.Equal(("sms mail", 2, 0), Next());
        Assert.Equal([true, true, false], [throttle.TryStart("sms"), throttle.TryStart("sms"), throttle.TryStart("sms")]);
        Assert.Equal([("mail", 4, 50), ("mail", 4, 50)], [Next(), Next()]);

        (string, int, int) Next()
        {
            WorkerStep step = throttle.Restrict(
                new([])
                {
                    Queues = ["sms", "mail"],
                    FreeSlots = 4,
                    Prefetch = 50,
                }
            );
            return (string.Join(' ', step.Queues), step.FreeSlots, step.Prefetch);
        }
    }

    [Fact]
    public void AJobIsPostponedAHundredTimesByASecondToADay()
    {
        var postponements = new Postponements();
        for (int i = 0; i < 100; i++)
            Assert.Equal(TimeSpan.FromSeconds(1), postponements.Postpone("a", TimeSpan.FromHours(-1)));
        Assert.Null(postponements.Postpone("a", TimeSpan.Zero));
        Assert.Equal(TimeSpan.FromDays(1), postponements.Postpone("b", TimeSpan.FromDays(9)));
        postponements.Remove("a");
        Assert.NotNull(postponements.Postpone("a", TimeSpan.Zero));
    }
}
