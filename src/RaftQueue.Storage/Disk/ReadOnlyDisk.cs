using Microsoft.Win32.SafeHandles;
using RaftQueue.Primitives;

namespace RaftQueue.Storage;

/// <summary>
/// The real file system without write access, for commands that inspect a stopped node's directory, which may be on a read-only
/// volume. Every change fails. Thread-safe.
/// </summary>
public sealed class ReadOnlyDisk : SystemDisk
{
    public override IDiskFile Open(string path, bool create) =>
        create ? throw Rejected(path) : new PortableFile(path, OpenHandle(path));

    public override void CreateDirectory(string path) => throw Rejected(path);

    public override void Rename(string from, string to) => throw Rejected(from);

    public override void Delete(string path) => throw Rejected(path);

    public override void SyncDirectory(string path) => throw Rejected(path);

    /// <summary>Holds a shared lock on DIR/lock, which must exist. No node can start until the result is disposed.</summary>
    /// <exception cref="DirectoryInUseException">A node is using the directory.</exception>
    public override IDisposable LockDirectory(string directory)
    {
        string path = Path.Combine(directory, "lock");
        try
        {
            return OpenHandle(path);
        }
        catch (DiskException failure) when (PortableDisk.IsHeld(failure.Errno))
        {
            throw new DirectoryInUseException($"'{path}' is held by another process");
        }
    }

    // The runtime implements FileShare.Read with a shared lock, which conflicts with a node's exclusive one.
    private static SafeFileHandle OpenHandle(string path) =>
        Try("open", path, () => File.OpenHandle(path, FileMode.Open, FileAccess.Read, FileShare.Read));

    private static InvalidOperationException Rejected(string path) => new($"'{path}' cannot be changed through a read-only disk");
}
