using System.Globalization;

namespace RaftQueue.Server.Hosting;

/// <summary>Reads the memory limit that a container or a systemd unit imposes on this process.</summary>
internal static class CgroupMemory
{
    /// <summary>Version 1 of cgroups represents "no limit" as a number near <see cref="long.MaxValue"/>.</summary>
    private const long UnlimitedBytes = 1L << 60;

    /// <summary>Returns the lowest limit of the process's cgroup and its ancestors, or null if there is none.</summary>
    /// <param name="root">The root of the file system, which tests replace.</param>
    public static long? ReadLimitMiB(string root = "/")
    {
        long lowest = UnlimitedBytes;
        foreach (string line in ReadOrEmpty(Path.Join(root, "proc/self/cgroup")).Split('\n'))
        {
            if (line.Split(':', 3) is not [_, string controllers, string cgroup])
                continue;
            string[] files =
                controllers.Length == 0 ? ["memory.max", "memory.high"]
                : controllers.Split(',').Contains("memory", StringComparer.Ordinal) ? ["memory.limit_in_bytes"]
                : [];
            // A container without a cgroup namespace sees the host's path here, but has its own cgroup mounted as the root.
            for (string? path = cgroup; path is not null; path = Path.GetDirectoryName(path))
            {
                foreach (string file in files)
                {
                    string text = ReadOrEmpty(Path.Join(root, "sys/fs/cgroup", controllers, path, file));
                    if (long.TryParse(text, CultureInfo.InvariantCulture, out long bytes))
                        lowest = Math.Min(lowest, bytes);
                }
            }
        }

        return lowest < UnlimitedBytes ? lowest >> 20 : null;
    }

    /// <summary>Treats an absent or hidden file as empty, because the files that exist vary with the platform.</summary>
    private static string ReadOrEmpty(string path)
    {
        try
        {
            return File.Exists(path) ? File.ReadAllText(path) : "";
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return "";
        }
    }
}
