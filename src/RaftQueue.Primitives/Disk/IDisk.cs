namespace RaftQueue.Primitives;

/// <summary>
/// The file system calls that durability depends on. Paths are absolute or relative to the working directory. All calls block and
/// throw <see cref="DiskException"/> on failure. Thread-safe.
/// </summary>
public interface IDisk
{
    /// <summary>Opens a file. If it does not exist and <paramref name="create"/> is set, creates an empty one.</summary>
    IDiskFile Open(string path, bool create);

    bool FileExists(string path);

    /// <summary>
    /// Returns the names (not paths) of the files in a directory in ordinal order, or an empty list if the directory does not
    /// exist.
    /// </summary>
    IReadOnlyList<string> ListFiles(string directory);

    /// <summary>
    /// Creates a directory and its missing parents, accessible only to the owner (mode 0700), and syncs each parent.
    /// </summary>
    void CreateDirectory(string path);

    /// <summary>
    /// Renames a file, atomically replacing <paramref name="to"/>. Durable only after <see cref="SyncDirectory"/>.
    /// </summary>
    void Rename(string from, string to);

    /// <summary>Deletes a file if it exists. Durable only after <see cref="SyncDirectory"/>.</summary>
    void Delete(string path);

    /// <summary>Calls fsync on the directory, which makes earlier creations, renames and deletions in it durable.</summary>
    void SyncDirectory(string path);

    /// <summary>
    /// Returns the number of bytes that can still be allocated on the file system that holds <paramref name="path"/>.
    /// </summary>
    long FreeBytes(string path);
}
