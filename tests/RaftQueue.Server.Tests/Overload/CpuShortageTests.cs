using RaftQueue.Server.Hosting;

namespace RaftQueue.Server.Tests.Overload;

public sealed class CpuShortageTests
{
    private readonly List<double> _cores = [];
    private readonly CpuShortage _shortage;
    private bool _hasWork;
    private bool? _reported;

    public CpuShortageTests() => _shortage = new CpuShortage(() => _hasWork, isShort => _reported = isShort, _cores.Add);

    [Theory]
    [InlineData(10, 10, true, true)] // one busy thread, on any number of cores
    [InlineData(25, 2, false, true)] // a small quota
    [InlineData(10, 300, false, false)] // threads that no request waits for
    [InlineData(10, 0.1, true, false)] // a loop that waits for a page
    [InlineData(16, 1, false, false)] // a coarse timer
    public void OnlyWorkThatRunsOrIsKeptFromRunningIsAShortage(double elapsedMs, double cpuMs, bool hasWork, bool isShort)
    {
        _hasWork = hasWork;
        Assert.Equal(isShort, Add(200, elapsedMs, cpuMs));
        Assert.Equal(isShort, _reported);
        Assert.Equal(isShort ? cpuMs / elapsedMs : 0, _cores.LastOrDefault(), tolerance: 0.01);
    }

    [Fact]
    public void ASinglePauseIsNoShortage() => Assert.False(Add(1, elapsedMs: 5_000, cpuMs: 0));

    [Fact]
    public void AnExhaustedQuotaIsNoticedWithinFourPeriods() => Assert.True(Add(4, elapsedMs: 25, cpuMs: 2));

    [Fact]
    public void AFollowerThatExhaustsItsQuotaHalfOfTheTimeIsShortThroughout()
    {
        Add(2, elapsedMs: 25, cpuMs: 2);
        for (int round = 0; round < 20; round++)
        {
            Assert.True(Add(4, elapsedMs: 25, cpuMs: 2));
            Assert.True(Add(10, elapsedMs: 10, cpuMs: 0.1));
        }
    }

    [Fact]
    public void AnOccasionalLateWakeUpIsNoShortage()
    {
        for (int round = 0; round < 20; round++)
        {
            Assert.False(Add(1, elapsedMs: 25, cpuMs: 2));
            Assert.False(Add(20, elapsedMs: 10, cpuMs: 0.1));
        }
    }

    [Fact]
    public void AShortageOutlastsABriefLull()
    {
        Assert.True(Add(100, elapsedMs: 25, cpuMs: 2));
        Assert.True(Add(50, elapsedMs: 10, cpuMs: 0));
        Assert.False(Add(20, elapsedMs: 10, cpuMs: 0));
    }

    private bool Add(int samples, double elapsedMs, double cpuMs) =>
        Enumerable.Range(0, samples).Select(_ => _shortage.Add(elapsedMs, cpuMs)).ToList()[^1];
}
