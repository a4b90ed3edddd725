using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;
using RaftQueue.Primitives;

namespace RaftQueue.Storage;

/// <summary>
/// The Linux disk implementation. The result of every call is checked, and only EINTR is retried. Files are created with mode
/// 0600 and directories with 0700. Thread-safe.
/// </summary>
[SupportedOSPlatform("linux")]
public sealed class LinuxDisk : SystemDisk
{
    private const int OwnerFile = 0b110_000_000;

    public override IDiskFile Open(string path, bool create)
    {
        int flags = LinuxCalls.OpenReadWrite | LinuxCalls.OpenCloseOnExec | (create ? LinuxCalls.OpenCreate : 0);
        SafeFileHandle handle = OpenHandle(path, flags);
        if (create)
            DisableCopyOnWrite(handle);
        return new LinuxFile(path, handle);
    }

    public override void CreateDirectory(string path)
    {
        string full = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
        if (Directory.Exists(full))
            return;
        string? parent = Path.GetDirectoryName(full);
        if (parent is not null)
            CreateDirectory(parent);
        base.CreateDirectory(full);
        if (parent is not null)
            SyncDirectory(parent);
    }

    public override void Rename(string from, string to)
    {
        if (LinuxCalls.Rename(from, to) != 0)
            throw new DiskException("rename", from, Marshal.GetLastPInvokeError());
    }

    public override void SyncDirectory(string path)
    {
        using SafeFileHandle handle = OpenHandle(path, LinuxCalls.OpenReadOnly | LinuxCalls.OpenCloseOnExec);
        while (LinuxCalls.Sync(handle) != 0)
        {
            int errno = Marshal.GetLastPInvokeError();
            if (errno != LinuxCalls.Interrupted)
                throw new DiskException("fsync", path, errno);
        }
    }

    public override IDisposable LockDirectory(string directory)
    {
        CreateDirectory(directory);
        string path = Path.Combine(directory, "lock");
        SafeFileHandle handle = OpenHandle(path, LinuxCalls.OpenReadWrite | LinuxCalls.OpenCreate | LinuxCalls.OpenCloseOnExec);
        while (LinuxCalls.Lock(handle, LinuxCalls.LockExclusiveNonBlocking) != 0)
        {
            int errno = Marshal.GetLastPInvokeError();
            if (errno == LinuxCalls.Interrupted)
                continue;
            handle.Dispose();
            if (errno == LinuxCalls.WouldBlock)
                throw new DirectoryInUseException($"'{path}' is held by another process");
            throw new DiskException("flock", path, errno);
        }

        return handle;
    }

    /// <summary>
    /// Does what <c>chattr +C</c> does, because btrfs otherwise needs free space to overwrite a preallocated file. This is a hint
    /// that other file systems reject, and that has no effect on a file with contents.
    /// </summary>
    private static void DisableCopyOnWrite(SafeFileHandle file)
    {
        long flags = 0;
        if (LinuxCalls.Control(file, LinuxCalls.GetFileFlags, ref flags) != 0 || RandomAccess.GetLength(file) > 0)
            return;
        flags |= LinuxCalls.NoCopyOnWrite;
        _ = LinuxCalls.Control(file, LinuxCalls.SetFileFlags, ref flags);
    }

    private static SafeFileHandle OpenHandle(string path, int flags)
    {
        while (true)
        {
            int descriptor = LinuxCalls.Open(path, flags, OwnerFile);
            if (descriptor >= 0)
                return new SafeFileHandle(descriptor, ownsHandle: true);
            int errno = Marshal.GetLastPInvokeError();
            if (errno != LinuxCalls.Interrupted)
                throw new DiskException("open", path, errno);
        }
    }
}
