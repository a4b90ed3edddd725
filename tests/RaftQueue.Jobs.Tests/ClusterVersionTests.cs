using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Tests;

/// <summary>A store that meets a cluster version or a command that it does not know must stop instead of diverging.</summary>
public sealed class ClusterVersionTests
{
    [Fact]
    public void TheFirstEntrySetsTheVersionAndLaterEntriesOnlyRaiseIt()
    {
        using var replica = new Replica();
        byte[] versions = [ClusterVersions.Oldest, ClusterVersions.None, ClusterVersions.TestOnly, ClusterVersions.Oldest];
        List<byte> applied = [];
        for (int i = 0; i < versions.Length; i++)
        {
            replica.Apply(Entries.Build(i + 1, 1_000, [], versions[i]));
            replica.Reopen();
            applied.Add(replica.Store.ClusterVersion);
        }

        Assert.Equal(
            [ClusterVersions.Oldest, ClusterVersions.Oldest, ClusterVersions.TestOnly, ClusterVersions.TestOnly],
            applied
        );
    }

    [Fact]
    public void AnEntryOfAnUnknownVersionIsNotApplied()
    {
        using var replica = new Replica();
        replica.Apply(Entries.Build(1, 1_000, []));
        var enqueue = new Command(CommandType.Enqueue, new Incarnation(1), 1, Bodies.Enqueue("mail", single: true, []));

        var exception = Assert.Throws<UnsupportedVersionException>(() =>
            replica.Apply(Entries.Build(2, 1_000, [enqueue], ClusterVersions.TestOnly + 1))
        );

        Assert.Contains($"cluster version {ClusterVersions.TestOnly + 1}", exception.Message, StringComparison.Ordinal);
        Assert.Equal((1, 0), (replica.Store.AppliedIndex.Value, replica.Store.JobCount));
    }

    [Fact]
    public void AStateOfAnUnknownVersionIsNotOpened()
    {
        using var replica = new Replica();
        replica.Apply(Entries.Build(1, 1_000, [], ClusterVersions.TestOnly));
        Assert.Throws<UnsupportedVersionException>(() => JobStore.Open(replica.Pages));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(4)]
    [InlineData(19)]
    [InlineData((ushort)CommandType.TestOnly)]
    [InlineData(900)]
    public void AnUnknownCommandStopsTheStore(ushort type)
    {
        using var replica = new Replica();
        var exception = Assert.Throws<UnsupportedVersionException>(() =>
            replica.Apply(Entries.Build(1, 1_000, [new Command((CommandType)type, new Incarnation(1), 1, [])]))
        );
        Assert.Contains($"command type {type},", exception.Message, StringComparison.Ordinal);
        Assert.Equal(LogIndex.Zero, replica.Store.AppliedIndex);
    }

    [Fact]
    public void ExactlyTheDefinedCommandsExistInTheNewestVersion() =>
        Assert.Equal(
            Enum.GetValues<CommandType>().Where(type => type is not (CommandType.None or CommandType.TestOnly)),
            Enumerable.Range(0, 1 << 16).Select(type => (CommandType)type).Where(type => type.ExistsIn(ClusterVersions.Newest))
        );
}
