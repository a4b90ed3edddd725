using RaftQueue.Primitives;
using RaftQueue.Storage;

namespace RaftQueue.FsyncError;

/// <summary>
/// Writes a file that is opened the way the server opens its files, syncs it twice and prints both results. Returns 0 if they are
/// the same.
/// </summary>
internal static class TwoSyncs
{
    public static int Run(string directory)
    {
        Directory.CreateDirectory(directory);
        using IDiskFile file = LatchedFile.Open(SystemDisk.Create(), Path.Combine(directory, "shared"), create: true);
        file.WriteAt(0, new byte[4096]);
        string first = Sync(file);
        string second = Sync(file);
        Console.WriteLine($"{first}, then {second}");
        return first == second ? 0 : 3;
    }

    private static string Sync(IDiskFile file)
    {
        try
        {
            file.DataSync();
            return "synced";
        }
        catch (DiskException failure)
        {
            return $"{failure.Call} {failure.Errno}";
        }
    }
}
