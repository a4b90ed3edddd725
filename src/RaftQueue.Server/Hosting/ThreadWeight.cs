using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using RaftQueue.Primitives;

namespace RaftQueue.Server.Hosting;

/// <summary>
/// Adjusts a thread's share of the CPU under contention. Linux tracks the nice value per thread, and
/// <see cref="Thread.Priority"/> has no effect there.
/// </summary>
internal static partial class ThreadWeight
{
    private const int OneThird = 5; // The nice increment. Each step reduces the CPU share by a factor of 1.25.

    /// <summary>Reduces the calling thread's CPU share to a third.</summary>
    public static void Lower()
    {
        if (Platform.IsLinux)
            _ = Nice(OneThird);
    }

    [SupportedOSPlatform("linux")]
    [LibraryImport("libc", EntryPoint = "nice")]
    private static partial int Nice(int increment);
}
