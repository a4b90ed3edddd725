using RaftQueue.Primitives;

namespace RaftQueue.Storage;

/// <summary>
/// The base class for <see cref="IDisk"/> implementations that use the real file system. It implements the operations for which
/// .NET's file APIs are sufficient on every platform. Thread-safe.
/// </summary>
public abstract class SystemDisk : IDisk
{
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    public static SystemDisk Create() => Platform.IsLinux ? new LinuxDisk() : new PortableDisk();

    public abstract IDiskFile Open(string path, bool create);

    public bool FileExists(string path) => File.Exists(path);

    public IReadOnlyList<string> ListFiles(string directory) =>
        Directory.Exists(directory)
            ?
            [
                .. Try("opendir", directory, new DirectoryInfo(directory).GetFiles)
                    .Select(file => file.Name)
                    .Order(StringComparer.Ordinal),
            ]
            : [];

    public virtual void CreateDirectory(string path) =>
        Try("mkdir", path, () =>
            OperatingSystem.IsWindows() ? Directory.CreateDirectory(path) : Directory.CreateDirectory(path, OwnerOnly)
        );

    public abstract void Rename(string from, string to);

    public virtual void Delete(string path) => Try("unlink", path, () =>
        {
            File.Delete(path);
            return true;
        });

    public abstract void SyncDirectory(string path);

    public long FreeBytes(string path) => new DriveInfo(Path.GetFullPath(path)).AvailableFreeSpace;

    /// <summary>
    /// Creates the directory if necessary and holds DIR/lock until the result is disposed. Simulated disks do not need this
    /// method.
    /// </summary>
    /// <exception cref="DirectoryInUseException">This or another process already holds the lock.</exception>
    public abstract IDisposable LockDirectory(string directory);

    protected static T Try<T>(string call, string path, Func<T> action)
    {
        try
        {
            return action();
        }
        catch (Exception failure) when (SystemFile.IsDiskError(failure))
        {
            throw new DiskException(call, path, failure);
        }
    }
}
