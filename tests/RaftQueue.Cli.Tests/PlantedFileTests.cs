using System.Runtime.Versioning;
using RaftQueue.Bench;
using RaftQueue.Client;
using RaftQueue.Dev;
using RaftQueue.Storage;
using RaftQueue.Work;

namespace RaftQueue.Cli.Tests;

/// <summary>Checks that commands do not write through a link or into a file that another user may have prepared.</summary>
[SupportedOSPlatform("linux")]
public sealed class PlantedFileTests : IDisposable
{
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    private readonly Scratch _scratch = new();

    public void Dispose() => _scratch.Dispose();

    [Theory]
    [InlineData(".gitignore")]
    [InlineData("node1.json")]
    [InlineData("node1.log")]
    public void DevDoesNotFollowALink(string name)
    {
        File.WriteAllText(_scratch.Path("target"), "unchanged");
        File.CreateSymbolicLink(_scratch.Path(name), _scratch.Path("target"));
        using (NodeLog log = NodeLog.Append(OpenDev().LogFile(1)))
            log.Write("started");
        Assert.Equal("unchanged", File.ReadAllText(_scratch.Path("target")));
    }

    [Fact]
    public void DevDoesNotWriteTheClusterSecretIntoAReadableFile()
    {
        File.WriteAllText(_scratch.Path("node1.json"), "");
        File.SetUnixFileMode(_scratch.Path("node1.json"), OwnerOnly | UnixFileMode.OtherRead);
        Assert.Equal(OwnerOnly, File.GetUnixFileMode(OpenDev().ConfigFile(1)));
    }

    [Fact]
    public void DevAppendsToTheLogOfAnEarlierRun()
    {
        foreach (string line in new[] { "one", "two" })
        {
            using NodeLog log = NodeLog.Append(_scratch.Path("node1.log"));
            log.Write(line);
        }

        Assert.Equal("one\ntwo\n", File.ReadAllText(_scratch.Path("node1.log")));
    }

    [Fact]
    public void TheDiskBenchmarkDoesNotFollowALink()
    {
        File.WriteAllText(_scratch.Path("target"), "unchanged");
        File.CreateSymbolicLink(_scratch.Path("raftqueue-bench-disk.tmp"), _scratch.Path("target"));
        new DiskBench().Run(SystemDisk.Create(), _scratch.Directory, TimeSpan.Zero, CancellationToken.None);
        Assert.Equal("unchanged".Length, new FileInfo(_scratch.Path("target")).Length);
    }

    /// <summary>
    /// After a temporary file cleaner has removed a worker's directory, any user can create one with the same name and would then
    /// control the follow-up jobs.
    /// </summary>
    [Fact]
    public void WorkDoesNotReuseATemporaryDirectory()
    {
        using var files = new AttemptFiles();
        string first = Attempt(1);
        Assert.NotEqual(first, Attempt(2));
        Assert.False(Directory.Exists(first));

        string Attempt(int fence)
        {
            JobInfo job = System.Text.Json.JsonSerializer.Deserialize<JobInfo>(
                $$$"""{"id":"j","queue":"q","lease":{"token":"t","fence":{{{fence}}}}}""",
                System.Text.Json.JsonSerializerOptions.Web
            )!;
            string directory = Path.GetDirectoryName(files.PathOf(job, AttemptFiles.Then))!;
            Assert.Equal(OwnerOnly | UnixFileMode.UserExecute, File.GetUnixFileMode(directory));
            files.Delete(job);
            return directory;
        }
    }

    private DevFiles OpenDev()
    {
        int port = Scratch.FreePorts(2);
        return DevFiles.Open(_scratch.Directory, nodes: 1, port, port + 1, faktoryPort: null);
    }
}
