using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Jobs.Tests.Model;

public sealed class ContentionModelTests
{
    [Fact]
    [Trait("Category", "Long")]
    public void ReservationsMatchTheReferenceModelBeforeAndAfterAnUpgrade()
    {
        var coverage = new ModelCoverage();
        for (int seed = 0; seed < TestRuns.Times(24); seed++)
        {
            byte VersionAt(long index) =>
                index < seed % 3 * 40 ? (byte)(ClusterVersions.Oldest + (seed / 3 % 3)) : ClusterVersions.Newest;
            coverage.Add(
                ModelRun.CheckContention(seed, (index, atMs, commands) => Entries.Build(index, atMs, commands, VersionAt(index)))
            );
        }

        Assert.InRange(coverage["jobs for which permits were reserved"], 2 * TestRuns.Times(24), long.MaxValue);
    }
}
