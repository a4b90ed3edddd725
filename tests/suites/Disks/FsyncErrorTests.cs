namespace RaftQueue.Suites.Disks;

/// <summary>
/// An error from a sync or a direct write stops the log: the affected entries are not reported as durable, the call is not
/// retried, and a restart recovers every entry that was reported. A preloaded shim injects the errors, and lists the calls that
/// follow one on standard error.
/// </summary>
[Suite("fsync-error", Tier.All)]
public sealed class FsyncErrorTests(ITestOutputHelper output) : SuiteTest(output)
{
    private const string Project = "jepsen-style-tests/faults/fsync-error";
    private const int Stopped = 3;
    private const int IOError = 5;
    private const int InvalidArgument = 22;
    private const int NoSpace = 28;
    private const int QuotaExceeded = 122;

    // The first 16 direct writes fill the four new segments with zeros.
    private const int DirectWriteOfAnEntry = 25;

    public static IEnumerable<object[]> SyncErrors =>
        from errno in (int[])[IOError, NoSpace, QuotaExceeded]
        from call in (int[])[10, 13, 18]
        select new object[] { errno, call };

    /// <summary>A command that appends as many entries as its further argument says.</summary>
    private string[] Append => ["dotnet", $"{Build(Project)}/RaftQueue.FsyncError.dll", Scratch.Path("disk/data")];

    private string Shim => Scratch.Path("failsync.so");

    [Fact]
    public void WithoutFaultsAllEntriesAreReported() => Assert.Equal(20, LastReported(Start($"{Append} 20").AssertExit(0)));

    [Theory]
    [MemberData(nameof(SyncErrors))]
    public void AFailedSyncStopsTheLog(int errno, int call)
    {
        Run($"{Append} 10");
        ChildProcess log = Fail("fdatasync", call, errno).AssertExit(Stopped);
        Assert.Contains($"stopped fdatasync {errno}", log.Output);
        Assert.InRange(LastReported(log), 0, 29);
        Assert.Empty(log.Errors);
        AssertRecovers(Math.Max(10, LastReported(log)));
    }

    [Fact]
    public void ALaterSyncOfTheSameFileFailsWithoutASystemCall()
    {
        ChildProcess log = Fail("fdatasync", 1, IOError, "twice");
        Assert.Contains("fdatasync 5, then fdatasync 5", log.Output);
        Assert.Empty(log.Errors);
    }

    [Fact]
    public void AFailedSyncOfADirectoryStopsTheLog() =>
        Assert.Contains("stopped fsync 5", Fail("fsync", 2, IOError).AssertExit(Stopped).Output);

    [Theory]
    [InlineData(IOError)]
    [InlineData(NoSpace)]
    public void AFailedDirectWriteStopsTheLog(int errno)
    {
        ChildProcess log = Fail("pwrite", DirectWriteOfAnEntry, errno);
        Assert.Contains($"stopped pwrite {errno}", log.Output);
        Assert.NotEqual(0, LastReported(log));
        Assert.Empty(log.Errors);
        AssertRecovers(LastReported(log));
    }

    [Fact]
    public void TheLogContinuesAfterARejectedDirectWrite()
    {
        ChildProcess log = Fail("pwrite", DirectWriteOfAnEntry, InvalidArgument);
        Assert.Equal(20, LastReported(log));
        Assert.Equal(["called after the failure: fdatasync"], log.Errors.Distinct());
        AssertRecovers(20);
    }

    [Fact]
    public void TheLogWorksWithoutDirectWrites()
    {
        ChildProcess log = Start($"LD_PRELOAD={Shim} FAILSYNC_NO_DIRECT=1 {Append} 20").AssertExit(0);
        Assert.Matches("rejected O_DIRECT", log.Log);
        Assert.Equal(20, LastReported(log));
        AssertRecovers(20);
    }

    [Theory]
    [InlineData("tmpfs")]
    [InlineData("overlay")]
    public void EntriesInSeveralSegmentsAreRecovered(string fileSystem)
    {
        Require("root");
        string layers = Scratch.Path("layers");
        string options = fileSystem == "tmpfs" ? "rw" : $"lowerdir={layers}/l,upperdir={layers}/u,workdir={layers}/w";
        if (!TryMount())
        {
            // In a container, the temporary directory is itself an overlay, which cannot be an upper layer.
            Run($"mount -t tmpfs none {layers}");
            Defer(() => Run($"umount {layers}"));
            Assert.True(TryMount());
        }

        Defer(() => Run($"umount {Scratch.Path("disk")}"));
        Run($"{Append} 600");
        Assert.Equal(600, Recover());

        bool TryMount()
        {
            Run($"mkdir -p {layers}/l {layers}/u {layers}/w");
            return Start($"mount -t {fileSystem} -o {options} none {Scratch.Path("disk")}").Wait() == 0;
        }
    }

    [Theory]
    [InlineData(13)]
    [InlineData(17)]
    public void AnErrorOfTheSystemCallItselfStopsTheLog(int call)
    {
        Require("strace");
        Run($"{Append} 10");
        string trace = Scratch.Path("trace");
        ChildProcess log = Start(
            $"strace -f -qq -o {trace} -e trace=fdatasync -e inject=fdatasync:error=EIO:when={call} {Append} 20"
        );
        log.AssertExit(Stopped);
        string[] parts = File.ReadAllText(trace).Split("INJECTED");
        Assert.Equal(2, parts.Length);
        Assert.DoesNotMatch("fdatasync", parts[1]);
        AssertRecovers(Math.Max(10, LastReported(log)));
    }

    protected override void SetUp()
    {
        Require("gcc");
        Run($"gcc -shared -fPIC -O1 -o {Shim} {Project}/failsync.c -ldl");
        Directory.CreateDirectory(Scratch.Path("disk"));
    }

    private static int LastReported(ChildProcess log) =>
        log.Output.Max(line => line.Split(' ') is ["reported", var index] ? int.Parse(index) : 0);

    private ChildProcess Fail(string function, int call, int errno, string argument = "20")
    {
        ChildProcess log = Start(
            $"LD_PRELOAD={Shim} FAILSYNC_CALL={function} FAILSYNC_AT={call} FAILSYNC_ERRNO={errno} {Append} {argument}"
        );
        log.Wait();
        return log;
    }

    private int Recover() =>
        Run($"{Append} 1")
            .Split('\n')
            .Max(line => line.Split(' ') is ["recovered", var count, "corruption", "none"] ? int.Parse(count) : -1);

    private void AssertRecovers(int entries) => Assert.InRange(Recover(), entries, int.MaxValue);
}
