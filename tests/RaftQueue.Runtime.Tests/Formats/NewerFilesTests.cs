using System.Buffers.Binary;
using RaftQueue.Consensus;
using RaftQueue.Pages;
using RaftQueue.Primitives;
using RaftQueue.Simulation;
using RaftQueue.TestKit;

namespace RaftQueue.Runtime.Tests;

/// <summary>Rewrites a shard's files as a newer release may, and reads them with this one as after a rollback.</summary>
public sealed class NewerFilesTests : IDisposable
{
    private const string Directory = "/data/shard-0";

    private readonly SimulatedCluster _cluster = new(1, 1, seed: 42);
    private readonly SimulatedNode _node;

    public NewerFilesTests()
    {
        _cluster.StartAll();
        _node = _cluster.AwaitLeader();
    }

    private CheckpointFiles Files => _node.Node!.Parts.Files;

    public void Dispose() => _cluster.Dispose();

    [Fact]
    public void TheBootstrapFileCanGainFields()
    {
        var membership = new MembershipRecord([new MemberInfo(new NodeId(1), new Incarnation(9), "p", "h")]);
        BootstrapFile.Write(Files, default, membership, [4]);
        WriteWithChecksum("bootstrap", [.. _node.Disk.ReadAll($"{Directory}/bootstrap")[4..], 1, 2, 3]);
        Assert.Equal(membership, BootstrapFile.Read(Files, default, out byte[] versions));
        Assert.Equal(4, versions[0]);
    }

    [Fact]
    public void TheBootstrapFileMayLackTheVersions()
    {
        var membership = new MembershipRecord([new MemberInfo(new NodeId(1), new Incarnation(9), "p", "h")]);
        WriteWithChecksum("bootstrap", [.. BitConverter.GetBytes(membership.Encode().Length), .. membership.Encode()]);
        Assert.Equal(membership, BootstrapFile.Read(Files, default, out byte[] versions));
        Assert.Empty(versions);
    }

    [Fact]
    public void AnIntactBootstrapFileOfANewerFormatIsNotTreatedAsMissing()
    {
        WriteWithChecksum("bootstrap", [1, 0, 0, 0, 2]);
        Assert.Throws<UnsupportedFormatException>(() => BootstrapFile.Read(Files, default, out _));
    }

    [Fact]
    public void TheCheckpointInfoInTheNamesFileCanGainFields()
    {
        var info = new CheckpointInfo
        {
            Index = new LogIndex(5),
            Term = new Term(2),
            Membership = [1, 2],
        };
        byte[] plain = CheckpointInfoCodec.Encode(new OfferedCheckpoint(info, 0, 0));
        byte[] extended = [(byte)(plain[0] + 1), .. plain[1..], 0xa1, 0x78];
        WriteWithChecksum("names", [.. BitConverter.GetBytes(extended.Length), .. extended, .. new byte[4088 - extended.Length]]);
        Assert.Contains(info, CheckpointManifest.Read(_node.Disk, Directory));
    }

    [Fact]
    public void ACheckpointOfANewerFormatStopsTheStartAndIsNotRepaired()
    {
        const string Path = Directory + "/checkpoint";
        _cluster.Await(_node.Node!.RequestCheckpointAsync(default), "a checkpoint is requested");
        _cluster.RunUntil(() => Files[default].Newest is not null, "a checkpoint is written");
        _cluster.Crash(_node, CrashMode.ProcessDeath);
        byte[] content = _node.Disk.ReadAll(Path);
        content[8]++;
        BinaryPrimitives.WriteUInt32LittleEndian(content.AsSpan(4092), Crc32C.Compute(content.AsSpan(0, 4092)));
        using (IDiskFile file = _node.Disk.Open(Path, create: false))
            file.WriteAt(0, content);

        const string Rejection = "a checkpoint was written by a newer release";
        Assert.Contains(
            Rejection,
            Assert.Single(DirectoryCheck.Check(_node.Disk, "/data", _ => { }).Problems),
            StringComparison.Ordinal
        );
        Assert.Contains(
            Rejection,
            Assert.Throws<NodeStartException>(() => _cluster.Start(_node)).Message,
            StringComparison.Ordinal
        );
        Assert.Equal(content, _node.Disk.ReadAll(Path));
    }

    private void WriteWithChecksum(string name, byte[] body)
    {
        using IDiskFile file = _node.Disk.Open($"{Directory}/{name}", create: true);
        file.SetLength(0);
        file.WriteAt(0, [.. BitConverter.GetBytes(Crc32C.Compute(body)), .. body]);
    }
}
