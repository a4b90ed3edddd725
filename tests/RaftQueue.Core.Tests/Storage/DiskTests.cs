using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;
using RaftQueue.Consensus;
using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Storage.Tests;

/// <summary>Tests the contract of both disk implementations against the real kernel, in a temporary directory.</summary>
[SupportedOSPlatform("linux")]
public abstract class DiskTests(IDisk disk) : IDisposable
{
    private const int BadDescriptor = 9;
    private const int InvalidArgument = 22;
    private const int NoSpace = 28;

    private readonly string _directory = Directory.CreateTempSubdirectory("raftqueue-storage-").FullName;

    protected string Missing => Path.Combine(_directory, "none", "file");

    public void Dispose()
    {
        Directory.Delete(_directory, recursive: true);
        GC.SuppressFinalize(this);
    }

    [Fact]
    public void ADirectWriteReplacesWhatThePageCacheHolds()
    {
        const int Block = IDiskFile.DirectBlockBytes;
        using IDiskFile file = disk.Open(Path.Combine(_directory, "file"), create: true);
        byte[] expected = new byte[700 * Block];
        byte[] read = new byte[expected.Length];
        file.Allocate(expected.Length);
        file.ReadAt(0, read);
        new Random(1).NextBytes(expected);
        file.WriteAt(0, expected.AsSpan(0, Block));
        file.WriteDirectAt(Block, [expected.AsMemory(Block, 7), default, expected.AsMemory(Block + 7)]);
        file.DataSync();
        Assert.Equal(expected.Length, file.ReadAt(0, read));
        Assert.Equal(expected, read);
    }

    [Fact]
    public void GatherWritesOfAnySizeReadBack()
    {
        using IDiskFile file = disk.Open(Path.Combine(_directory, "file"), create: true);
        var parts = new List<ReadOnlyMemory<byte>>();
        var expected = new List<byte>();
        for (int part = 0; part < 2500; part++)
        {
            byte[] bytes = new byte[part % 7 == 0 ? 0 : part % 50];
            Array.Fill(bytes, (byte)part);
            parts.Add(bytes);
            expected.AddRange(bytes);
        }

        file.WriteGatherAt(100, parts);
        file.DataSync();
        byte[] read = new byte[expected.Count + 50];
        Assert.Equal(expected.Count, file.ReadAt(100, read));
        Assert.Equal(expected, read.Take(expected.Count));
        Assert.Equal(100 + expected.Count, file.Length);
        file.WriteAt(3, [1, 2, 3]);
        Assert.Equal(3, file.ReadAt(3, read.AsSpan(0, 3)));
        Assert.Equal([1, 2, 3], read.Take(3));
    }

    [Fact]
    public void AllocatedSpaceReadsAsZeros()
    {
        string path = Path.Combine(_directory, "file");
        using IDiskFile file = disk.Open(path, create: true);
        file.Allocate(1024 * 1024);
        file.Allocate(1000);
        Assert.Equal(1024 * 1024, file.Length);
        byte[] read = new byte[1024 * 1024];
        Array.Fill(read, (byte)1);
        Assert.Equal(read.Length, file.ReadAt(0, read));
        Assert.All(read, value => Assert.Equal(0, value));
        file.SetLength(10);
        Assert.Equal(10, file.Length);
    }

    [Fact]
    public void AdviceChangesNothing()
    {
        using IDiskFile file = disk.Open(Path.Combine(_directory, "scattered"), create: true);
        file.Advise(DiskAdvice.RandomReads, 0, 0);
        file.Allocate(1024 * 1024);
        Assert.Equal(1024 * 1024, file.Length);
        byte[] expected = new byte[1024 * 1024];
        new Random(1).NextBytes(expected.AsSpan(3 * 4096, (9 * 4096) + 100));
        file.WriteAt(3 * 4096, expected.AsSpan(3 * 4096, (9 * 4096) + 100));
        file.WriteAt(0, []);
        file.DataSync();
        file.Advise(DiskAdvice.NotReadAgain, 0, 0);
        file.Advise(DiskAdvice.ReadSoon, 4096, 4096);
        byte[] read = new byte[expected.Length];
        Assert.Equal(read.Length, file.ReadAt(0, read));
        Assert.Equal(expected, read);
    }

    /// <summary>
    /// A non-blocking read may fail if the operating system has not cached the data, but any data that it returns must be
    /// correct.
    /// </summary>
    [Fact]
    public void ANonBlockingReadReturnsTheFileContent()
    {
        using IDiskFile file = disk.Open(Path.Combine(_directory, "cached"), create: true);
        byte[] expected = new byte[64 * 4096];
        new Random(1).NextBytes(expected);
        file.WriteAt(0, expected);
        byte[] read = new byte[4096];
        for (int at = 0; at < expected.Length; at += read.Length)
        {
            if (file.TryReadNow(at, read))
                Assert.True(read.AsSpan().SequenceEqual(expected.AsSpan(at, read.Length)));
        }

        Assert.False(file.TryReadNow(expected.Length - 100, read), "the read extends past the end of the file");
    }

    [Fact]
    public void DirectoriesAreForTheOwnerOnly()
    {
        string path = Path.Combine(_directory, "a", "b", "c");
        disk.CreateDirectory(path);
        disk.CreateDirectory(path);
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute, File.GetUnixFileMode(path));
        using (disk.Open(Path.Combine(path, "z"), create: true))
        using (disk.Open(Path.Combine(path, "B"), create: true))
        {
            Assert.Equal(["B", "z"], disk.ListFiles(path));
        }

        disk.Rename(Path.Combine(path, "z"), Path.Combine(path, "B"));
        disk.SyncDirectory(path);
        Assert.Equal(["B"], disk.ListFiles(path));
        disk.Delete(Path.Combine(path, "B"));
        disk.Delete(Path.Combine(path, "B"));
        Assert.Empty(disk.ListFiles(path));
        Assert.Empty(disk.ListFiles(Path.Combine(path, "none")));
        Assert.True(disk.FreeBytes(path) > 0);
    }

    [Fact]
    public void EveryFailureNamesItsCall()
    {
        Assert.Equal("open", Assert.Throws<DiskException>(() => disk.Open(Missing, create: true)).Call);
        Assert.Equal("open", Assert.Throws<DiskException>(() => disk.Open(Missing, create: false)).Call);
        Assert.Equal("rename", Assert.Throws<DiskException>(() => disk.Rename(Missing, Missing + "2")).Call);
        string file = Path.Combine(_directory, "plain");
        disk.Open(file, create: true).Dispose();
        Assert.Equal("mkdir", Assert.Throws<DiskException>(() => disk.CreateDirectory(Path.Combine(file, "x"))).Call);
    }

    /// <summary>
    /// Makes system calls that the kernel is certain to reject, and checks that none of them appears to succeed. The test needs
    /// no root privileges.
    /// </summary>
    [Fact]
    public void KernelErrorsAreReported()
    {
        // A pipe cannot be synced, so the call returns EINVAL.
        int[] ends = new int[2];
        Assert.Equal(0, Pipe(ends));
        using var reading = new SafeFileHandle(ends[0], ownsHandle: true);
        using IDiskFile pipe = Wrap(new SafeFileHandle(ends[1], ownsHandle: true));
        DiskException sync = Assert.Throws<DiskException>(pipe.DataSync);
        Assert.Equal((true, InvalidArgument), (sync.IsSync, sync.Errno));

        // Syncing a descriptor that is not open returns EBADF. Another test could reuse the number of a closed one.
        using IDiskFile gone = Wrap(new SafeFileHandle(int.MaxValue, ownsHandle: false));
        Assert.Equal(BadDescriptor, Assert.Throws<DiskException>(gone.DataSync).Errno);

        // Writing to a read-only descriptor or reading from a write-only one returns EBADF.
        using IDiskFile readOnly = Wrap(new SafeFileHandle(Open("/dev/null", 0), ownsHandle: true));
        using IDiskFile writeOnly = Wrap(new SafeFileHandle(Open("/dev/null", 1), ownsHandle: true));
        Assert.Equal(BadDescriptor, Assert.Throws<DiskException>(() => readOnly.WriteAt(0, [1])).Errno);
        Assert.Equal(BadDescriptor, Assert.Throws<DiskException>(() => readOnly.WriteGatherAt(0, [new byte[1]])).Errno);
        Assert.Equal(BadDescriptor, Assert.Throws<DiskException>(() => writeOnly.ReadAt(0, new byte[1])).Errno);

        // Writing to /dev/full always returns ENOSPC.
        using IDiskFile full = disk.Open("/dev/full", create: false);
        DiskException write = Assert.Throws<DiskException>(() => full.WriteAt(0, [1]));
        Assert.Equal(NoSpace, write.Errno);
        Assert.True(write.IsDiskFull);
    }

    [Fact]
    public void ADirectoryLockIsExclusive()
    {
        IDisposable first = LockDirectory(_directory);
        Assert.Throws<DirectoryInUseException>(() => LockDirectory(_directory));
        first.Dispose();
        first.Dispose();
        LockDirectory(_directory).Dispose();
    }

    [Fact]
    public void TheLogWorksOnARealDisk()
    {
        var clock = new FakeClock();
        var options = new WalOptions { SegmentBytes = 1024 * 1024, CacheBytesPerShard = 4096 };
        List<LogEntry> entries = TestEntries.Range(0, 1, 1, 700, 4000);
        for (int start = 0; start < 7; start++)
        {
            using WriteAheadLog wal = WriteAheadLog.Open(disk, clock, _directory, options);
            Assert.Equal(start * 100, wal.Recovered(new ShardId(0)).LastIndex.Value);
            wal.Append(new ShardId(0), entries.GetRange(start * 100, 100));
            wal.SaveHardState(new ShardId(0), new HardState(new Term(start + 1), new NodeId(1)));
            while (wal.RunOnce() <= clock.MonotonicMicroseconds) { }

            // xunit compares nested arrays one boxed byte at a time.
            Assert.Equal(
                entries.Take((start + 1) * 100).Select(entry => Convert.ToHexString(entry.Bytes.Span)),
                TestEntries.ReadAll(wal, 0).Select(entry => Convert.ToHexString(entry.Bytes.Span))
            );
        }

        LockDirectory(_directory).Dispose();
        CheckReport report = StorageCheck.Check(disk, _directory, _ => { });
        Assert.Equal($"'{_directory}' has no identity file", Assert.Single(report.Problems));
        Assert.Contains(report.Notes, note => note == "shard 0: entries 1 to 700 of term 1");
    }

    /// <summary>Wraps a handle that the test opened in the file class of the disk under test.</summary>
    protected abstract IDiskFile Wrap(SafeFileHandle handle);

    private IDisposable LockDirectory(string directory) => ((SystemDisk)disk).LockDirectory(directory);

    [DllImport("libc", EntryPoint = "pipe")]
    private static extern int Pipe(int[] ends);

    [DllImport("libc", EntryPoint = "open", CharSet = CharSet.Ansi)]
    private static extern int Open(string path, int flags);
}
