using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;
using RaftQueue.Primitives;

namespace RaftQueue.Storage;

/// <summary>
/// An open file of <see cref="PortableDisk"/>. It syncs through a direct system call, because RandomAccess.FlushToDisk hides
/// errors on every system except Windows.
/// </summary>
internal sealed partial class PortableFile(string path, SafeFileHandle handle) : SystemFile(path, handle)
{
    private const int Interrupted = 4;
    private const int FullSync = 51; // F_FULLFSYNC, because fsync on macOS leaves the data in the drive's cache

    public override void DataSync()
    {
        while (!TrySync())
        {
            if (Marshal.GetLastPInvokeError() != Interrupted)
                throw new DiskException("fsync", Path, Marshal.GetLastPInvokeError());
        }
    }

    private bool TrySync()
    {
        if (OperatingSystem.IsWindows())
            return FlushFileBuffers(Handle);
        return OperatingSystem.IsMacOS() ? Control(Handle, FullSync) >= 0 : Sync(Handle) == 0;
    }

    [SupportedOSPlatform("windows")]
    [LibraryImport("kernel32", SetLastError = true)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool FlushFileBuffers(SafeFileHandle file);

    [SupportedOSPlatform("macos")]
    [LibraryImport("libc", EntryPoint = "fcntl", SetLastError = true)]
    private static partial int Control(SafeFileHandle file, int command);

    [UnsupportedOSPlatform("windows")]
    [LibraryImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static partial int Sync(SafeFileHandle file);
}
