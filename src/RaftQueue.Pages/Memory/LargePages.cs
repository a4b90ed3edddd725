using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using RaftQueue.Primitives;

namespace RaftQueue.Pages;

/// <summary>
/// Requests huge pages from the OS if it supports them. A state of several gigabytes is accessed at random, so with normal pages
/// most of the time goes to TLB misses and to faulting memory in 4 KiB at a time.
/// </summary>
internal static unsafe partial class LargePages
{
    /// <summary>
    /// The size of a huge page on systems with 4 KiB pages. On other systems the memory simply behaves as usual.
    /// </summary>
    public const int Size = 2 * 1024 * 1024;

    private const int AdviceNotNeeded = 4; // MADV_DONTNEED
    private const int AdviceLargePages = 14; // MADV_HUGEPAGE

    /// <summary>Requests a huge page for an aligned region of <see cref="Size"/> bytes. A denied request has no effect.</summary>
    public static void Request(void* memory)
    {
        if (Platform.IsLinux)
            _ = Advise(memory, Size, AdviceLargePages);
    }

    /// <summary>
    /// Returns the physical memory of an aligned region of <see cref="Size"/> bytes to the OS. The region stays usable, but its
    /// content is undefined.
    /// </summary>
    public static void Decommit(void* memory)
    {
        if (Platform.IsLinux)
            _ = Advise(memory, Size, AdviceNotNeeded);
    }

    [SupportedOSPlatform("linux")]
    [LibraryImport("libc", EntryPoint = "madvise")]
    private static partial int Advise(void* address, nuint length, int advice);
}
