using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;
using RaftQueue.Primitives;

namespace RaftQueue.Storage.Tests;

[SupportedOSPlatform("linux")]
[Trait("Category", "Long")]
public sealed class PortableDiskTests() : DiskTests(new PortableDisk())
{
    protected override IDiskFile Wrap(SafeFileHandle handle) => new PortableFile("given", handle);
}
