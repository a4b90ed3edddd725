using RaftQueue.Jobs.State;
using RaftQueue.Jobs.Structures;

namespace RaftQueue.Jobs.Tests;

/// <summary>Tests which jobs share pages, based on their due times.</summary>
public sealed class DistrictsTests
{
    private const long Now = 1_700_000_000_000;
    private const long Minute = 60_000;
    private const long Day = 24 * 60 * Minute;
    private const long ManyPages = 1_000_000;

    private static readonly ReplicatedSettings Usual = new();

    [Fact]
    public void ASmallStateHasOne()
    {
        for (long delay = 0; delay < 60 * Day; delay += Day) Assert.Equal(0, DueTimeClustering.Of(Now + delay, Now, pages: 63, Usual));
    }

    [Fact]
    public void WhatIsDueSoonStaysWhereItIs()
    {
        Assert.Equal(0, DueTimeClustering.Of(Now - Day, Now, ManyPages, Usual));
        Assert.Equal(0, DueTimeClustering.Of(Now, Now, ManyPages, Usual));
        Assert.Equal(0, DueTimeClustering.Of(Now + (34 * Minute), Now, ManyPages, Usual));
        Assert.NotEqual(0, DueTimeClustering.Of(Now + (35 * Minute), Now, ManyPages, Usual));
    }

    [Theory]
    [InlineData(64, 2)]
    [InlineData(5_000, 128)]
    [InlineData(65_536, 2_048)]
    [InlineData(long.MaxValue, 2_048)]
    public void AHorizonIsDividedAmongAll(long pages, int districts)
    {
        var found = new Dictionary<int, long>();
        int last = -1;
        int changes = 0;
        for (long time = Now + Usual.HorizonMs; time < Now + (2 * Usual.HorizonMs); time += 10 * Minute)
        {
            int district = DueTimeClustering.Of(time, Now, pages, Usual);
            Assert.InRange(district, 1, Math.Min(districts, BlobStore.MaxDistrict));
            found[district] = found.GetValueOrDefault(district) + 1;
            if (district != last) changes++;
            last = district;
        }

        Assert.Equal(districts, found.Count);
        Assert.InRange(changes, districts, districts + 1);
    }
}
