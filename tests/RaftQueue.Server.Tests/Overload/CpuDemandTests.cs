using RaftQueue.Server.Hosting;

namespace RaftQueue.Server.Tests.Overload;

public sealed class CpuDemandTests : IDisposable
{
    private readonly DirectoryInfo _threads = Directory.CreateTempSubdirectory("raftqueue-");

    public void Dispose() => _threads.Delete(recursive: true);

    [Theory]
    [InlineData("apply-1", 900, 0, 16, true)]
    [InlineData("apply", 500, 0, 16, false)]
    [InlineData("checkpoint", 1_000, 0, 16, false)]
    [InlineData("checkpoint", 100, 900, 2, true)]
    [InlineData("checkpoint", 100, 900, 16, false)]
    public void OnlyAThreadThatRequestsNeedOrAWaitIsAShortage(string name, long runMs, long waitMs, int cores, bool isShort)
    {
        var demand = new CpuDemand(cores, _threads.FullName);
        Write(name, 0, 0);
        Assert.False(demand.IsShort(nowMs: 0));
        Write(name, runMs, waitMs);
        Assert.Equal(isShort, demand.IsShort(nowMs: 1_000));
        Assert.False(demand.IsShort(nowMs: 2_000));
    }

    [Fact]
    public void OneQuietWindowDoesNotEndASevereShortage()
    {
        var demand = new CpuDemand(cores: 2, _threads.FullName);
        Write("checkpoint", 0, 900);
        Assert.Equal([true, true, false], ((long[])[0, 300, 1_000]).Select(demand.IsShort));
    }

    [Fact]
    public void ASampleThatFailsKeepsTheLastResult()
    {
        var demand = new CpuDemand(cores: 2, _threads.FullName);
        Write("apply", 1_000, 0);
        Assert.True(demand.IsShort(nowMs: 0));
        _threads.CreateSubdirectory("ended");
        Assert.True(demand.IsShort(nowMs: 1_000));
        Assert.False(new CpuDemand(cores: 2, $"{_threads.FullName}/missing").IsShort(nowMs: 0));
    }

    private void Write(string name, long runMs, long waitMs)
    {
        string thread = _threads.CreateSubdirectory("1").FullName;
        File.WriteAllText($"{thread}/comm", $"{name}\n");
        File.WriteAllText($"{thread}/schedstat", $"{runMs}000000 {waitMs}000000 7\n");
    }
}
