using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// An empty file next to a shard's checkpoint, which warns the next start not to trust the checkpoint. It needs no data blocks,
/// and remains until the newest checkpoint is known to be intact and to match the cluster's state.
/// </summary>
internal sealed class StateMark(string name)
{
    /// <summary>
    /// A page of the checkpoint was corrupt. The next start verifies every page before using any, and falls back to the previous
    /// checkpoint or a peer's if it finds corruption.
    /// </summary>
    public static StateMark Corrupt { get; } = new("damaged");

    /// <summary>
    /// Marks a shard whose local state differs from the cluster's. That state must not be used until a peer's state has replaced
    /// it.
    /// </summary>
    public static StateMark Repair { get; } = new("repair");

    /// <summary>
    /// Creates an empty file. Returns false if the disk is too full for the directory entry. Any other failure throws, and the
    /// process must then stop.
    /// </summary>
    public static bool TryCreate(IDisk disk, string directory, string name)
    {
        IDiskFile file;
        try
        {
            file = disk.Open(Path.Combine(directory, name), create: true);
        }
        catch (DiskException full) when (full.IsDiskFull)
        {
            return false;
        }

        using (file)
            file.DataSync();
        disk.SyncDirectory(directory);
        return true;
    }

    /// <inheritdoc cref="TryCreate"/>
    public bool TrySet(IDisk disk, string shardDirectory) => TryCreate(disk, shardDirectory, name);

    public bool IsSet(IDisk disk, string shardDirectory) => disk.FileExists(PathIn(shardDirectory));

    public void Clear(IDisk disk, string shardDirectory)
    {
        if (!IsSet(disk, shardDirectory))
            return;
        disk.Delete(PathIn(shardDirectory));
        disk.SyncDirectory(shardDirectory);
    }

    public string PathIn(string shardDirectory) => Path.Combine(shardDirectory, name);
}
