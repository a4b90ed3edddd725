using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using RaftQueue.Primitives;

namespace RaftQueue.Server.Hosting;

/// <summary>
/// Wraps process-private Linux futex(2), which sleeps on a word and wakes a sleeper with one system call each. The runtime's
/// monitors and events spin first and take about four calls per wait. Thread-safe.
/// </summary>
internal static unsafe partial class Futex
{
    private const int WaitPrivate = 0 | 128;
    private const int WakePrivate = 1 | 128;
    private const long MicrosecondsPerSecond = 1_000_000;

    /// <summary>The system call number, which depends on the architecture, or 0 if it is unknown.</summary>
    private static readonly nint SyscallNumber =
        !Platform.IsLinux || !Environment.Is64BitProcess
            ? 0
            : RuntimeInformation.ProcessArchitecture switch
            {
                Architecture.X64 => 202,
                Architecture.Arm64 or Architecture.RiscV64 => 98,
                _ => 0,
            };

    [SupportedOSPlatformGuard("linux")]
    public static bool IsSupported => SyscallNumber != 0;

    /// <summary>
    /// Sleeps while <paramref name="word"/> equals <paramref name="value"/>, until <see cref="Wake"/> is called or the timeout
    /// expires. May return spuriously. The word must be pinned for as long as any thread uses it.
    /// </summary>
    [SupportedOSPlatform("linux")]
    public static void Wait(int* word, int value, long microseconds)
    {
        var time = new TimeSpec(microseconds / MicrosecondsPerSecond, microseconds % MicrosecondsPerSecond * 1000);
        SystemCall(SyscallNumber, word, WaitPrivate, value, &time);
    }

    /// <summary>Wakes one thread that is sleeping on the word.</summary>
    [SupportedOSPlatform("linux")]
    public static void Wake(int* word) => SystemCall(SyscallNumber, word, WakePrivate, 1, null);

    [SupportedOSPlatform("linux")]
    [LibraryImport("libc", EntryPoint = "syscall")]
    private static partial nint SystemCall(nint number, int* word, nint operation, nint value, TimeSpec* time);

    /// <summary>The struct timespec of 64-bit Linux.</summary>
    private readonly record struct TimeSpec(long Seconds, long Nanoseconds);
}
