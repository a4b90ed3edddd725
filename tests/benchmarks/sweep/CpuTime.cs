using System.Runtime.InteropServices;

namespace RaftQueue.Sweep;

/// <summary>Reads CPU times in microseconds. Those of <c>Process</c> advance in steps of 10 ms.</summary>
internal static partial class CpuTime
{
    private const int Children = -1;

    public static double Of(int process)
    {
        var time = new long[2];
        if (GetClock(process, out int clock) != 0 || GetTime(clock, time) != 0)
            throw new InvalidOperationException($"Process {process} has exited.");
        return (time[0] * 1e6) + (time[1] / 1e3);
    }

    public static double OfExitedChildren()
    {
        // struct rusage begins with the user time and the system time, each in seconds and microseconds.
        var usage = new long[18];
        Assert.Equal(0, GetUsage(Children, usage));
        return ((usage[0] + usage[2]) * 1e6) + usage[1] + usage[3];
    }

    [LibraryImport("libc", EntryPoint = "clock_getcpuclockid")]
    private static partial int GetClock(int process, out int clock);

    [LibraryImport("libc", EntryPoint = "clock_gettime")]
    private static partial int GetTime(int clock, [Out] long[] time);

    [LibraryImport("libc", EntryPoint = "getrusage")]
    private static partial int GetUsage(int who, [Out] long[] usage);
}
