using System.Globalization;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// An empty file next to a shard's checkpoint, which indicates that the state differed from another node's and no majority could
/// decide which was correct. The next start replays the log from the majority-agreed checkpoint whose index is in the file name.
/// The file remains until a majority agrees on a later checkpoint, so that the replay is attempted only once.
/// </summary>
internal static class ReplayMarker
{
    private const string Prefix = "again-";

    /// <summary>
    /// Returns the index of the checkpoint from which the log must be replayed, or null if there is no marker file. If there are
    /// several files, returns the lowest index.
    /// </summary>
    public static LogIndex? Read(IDisk disk, string shardDirectory) => disk.ListFiles(shardDirectory).Select(IndexIn).Min();

    /// <inheritdoc cref="StateMark.TryCreate"/>
    public static bool TrySet(IDisk disk, string shardDirectory, LogIndex index) =>
        StateMark.TryCreate(disk, shardDirectory, NameOf(index));

    public static void Clear(IDisk disk, string shardDirectory)
    {
        foreach (string name in disk.ListFiles(shardDirectory))
        {
            if (IndexIn(name) is not null)
                disk.Delete(Path.Combine(shardDirectory, name));
        }

        disk.SyncDirectory(shardDirectory);
    }

    public static string PathIn(string shardDirectory, LogIndex index) => Path.Combine(shardDirectory, NameOf(index));

    private static string NameOf(LogIndex index) => Prefix + index.Value.ToString(CultureInfo.InvariantCulture);

    private static LogIndex? IndexIn(string name)
    {
        if (!name.StartsWith(Prefix, StringComparison.Ordinal))
            return null;
        bool isNumber = long.TryParse(
            name.AsSpan(Prefix.Length),
            NumberStyles.None,
            CultureInfo.InvariantCulture,
            out long index
        );
        return isNumber ? new LogIndex(index) : null;
    }
}
