using Microsoft.Win32.SafeHandles;
using RaftQueue.Primitives;

namespace RaftQueue.Storage;

/// <summary>
/// A disk implementation for development on Windows and macOS, built on the runtime's file APIs. Synced data survives any process
/// crash. After a power failure, a newly created or renamed file may be missing, because the runtime cannot sync directories.
/// Thread-safe.
/// </summary>
public sealed class PortableDisk : SystemDisk
{
    /// <summary>
    /// Windows allows an open file to be renamed or deleted only if every handle was opened with these share flags.
    /// </summary>
    private const FileShare Shared = FileShare.ReadWrite | FileShare.Delete;

    public override IDiskFile Open(string path, bool create) =>
        new PortableFile(path, OpenHandle(path, create ? FileMode.OpenOrCreate : FileMode.Open, Shared));

    public override void Rename(string from, string to) => Try("rename", from, () =>
        {
            File.Move(from, to, overwrite: true);
            return true;
        });

    public override void SyncDirectory(string path) { }

    public override IDisposable LockDirectory(string directory)
    {
        CreateDirectory(directory);
        string path = Path.Combine(directory, "lock");
        try
        {
            return OpenHandle(path, FileMode.OpenOrCreate, FileShare.None);
        }
        catch (DiskException failure) when (IsHeld(failure.Errno))
        {
            throw new DirectoryInUseException($"'{path}' is held by another process");
        }
    }

    /// <summary>
    /// Returns whether the error means that another process holds the lock: EWOULDBLOCK on Linux and macOS, or
    /// ERROR_SHARING_VIOLATION on Windows.
    /// </summary>
    internal static bool IsHeld(int errno) => errno is 11 or 35 or 32;

    private static SafeFileHandle OpenHandle(string path, FileMode mode, FileShare share) =>
        Try("open", path, () => File.OpenHandle(path, mode, FileAccess.ReadWrite, share));
}
