using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;
using RaftQueue.Primitives;

namespace RaftQueue.Storage.Tests;

[SupportedOSPlatform("linux")]
public sealed class LinuxDiskTests() : DiskTests(new LinuxDisk())
{
    [Fact]
    public void FailuresCarryTheErrno()
    {
        var disk = new LinuxDisk();
        Assert.Equal(2, Assert.Throws<DiskException>(() => disk.Open(Missing, create: true)).Errno);
        Assert.Equal(2, Assert.Throws<DiskException>(() => disk.SyncDirectory(Missing)).Errno);
    }

    protected override IDiskFile Wrap(SafeFileHandle handle) => new LinuxFile("given", handle);
}
