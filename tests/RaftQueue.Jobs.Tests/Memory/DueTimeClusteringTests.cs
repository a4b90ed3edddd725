using RaftQueue.Jobs.State;
using RaftQueue.Jobs.Structures;

namespace RaftQueue.Jobs.Tests;

/// <summary>
/// Tests how jobs are grouped in storage by due time, so that jobs that are due at about the same time share pages.
/// </summary>
public sealed class DueTimeClusteringTests
{
    private const long Now = 1_700_000_000_000;
    private const long Minute = 60_000;
    private const long Day = 24 * 60 * Minute;
    private const long ManyPages = 1_000_000;

    private static readonly ReplicatedSettings Defaults = new();

    [Fact]
    public void ASmallStateHasOneCluster()
    {
        for (long delay = 0; delay < 60 * Day; delay += Day)
            Assert.Equal(0, DueTimeClustering.Of(Now + delay, Now, pages: 63, Defaults));
    }

    [Fact]
    public void JobsDueSoonStayInTheDefaultCluster()
    {
        Assert.Equal(0, DueTimeClustering.Of(Now - Day, Now, ManyPages, Defaults));
        Assert.Equal(0, DueTimeClustering.Of(Now, Now, ManyPages, Defaults));
        Assert.Equal(0, DueTimeClustering.Of(Now + (34 * Minute), Now, ManyPages, Defaults));
        Assert.NotEqual(0, DueTimeClustering.Of(Now + (35 * Minute), Now, ManyPages, Defaults));
    }

    [Theory]
    [InlineData(64, 2)]
    [InlineData(5_000, 128)]
    [InlineData(65_536, 2_048)]
    [InlineData(long.MaxValue, 2_048)]
    public void TheHorizonIsDividedAmongAllClusters(long pages, int clusters)
    {
        var found = new Dictionary<int, long>();
        int last = -1;
        int changes = 0;
        for (long time = Now + Defaults.HorizonMs; time < Now + (2 * Defaults.HorizonMs); time += 10 * Minute)
        {
            int cluster = DueTimeClustering.Of(time, Now, pages, Defaults);
            Assert.InRange(cluster, 1, Math.Min(clusters, BlobStore.MaxDistrict));
            found[cluster] = found.GetValueOrDefault(cluster) + 1;
            if (cluster != last)
                changes++;
            last = cluster;
        }

        Assert.Equal(clusters, found.Count);
        Assert.InRange(changes, clusters, clusters + 1);
    }
}
