using System.Diagnostics;
using System.Globalization;

namespace RaftQueue.Benchmarks;

/// <summary>Measures the wall time and CPU time of an operation, and reads process statistics from /proc.</summary>
internal sealed class Meter
{
    private readonly Stopwatch _wall = Stopwatch.StartNew();
    private readonly TimeSpan _cpu = Process.GetCurrentProcess().TotalProcessorTime;
    private readonly long _read = Status("/proc/self/io", "rchar:");

    public double WallMs => _wall.Elapsed.TotalMilliseconds;

    public double CpuMs => (Process.GetCurrentProcess().TotalProcessorTime - _cpu).TotalMilliseconds;

    /// <summary>Gets the number of bytes that read calls have returned since the meter was created.</summary>
    public long ReadBytes => Status("/proc/self/io", "rchar:") - _read;

    public static long ResidentMiB => Status("/proc/self/status", "VmRSS:") / 1024;

    public static long PeakMiB => Status("/proc/self/status", "VmHWM:") / 1024;

    public static void Report(string line) => Console.WriteLine(line);

    private static long Status(string path, string name)
    {
        string line = File.ReadLines(path).First(each => each.StartsWith(name, StringComparison.Ordinal));
        return long.Parse(line.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries)[1], CultureInfo.InvariantCulture);
    }
}
