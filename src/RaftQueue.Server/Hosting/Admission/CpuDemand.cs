using System.Globalization;

namespace RaftQueue.Server.Hosting;

/// <summary>
/// Distinguishes a lack of CPU time from a wait for disks by the threads that are runnable, as CockroachDB's admission control
/// does by its goroutines. The source is Linux's sched-stats.rst. Without it, the CPU never appears short. Thread-safe.
/// </summary>
internal sealed class CpuDemand(int cores, string directory = "/proc/self/task")
{
    private const long WindowMs = 300;

    private readonly Lock _gate = new();
    private Dictionary<string, ThreadTimes> _threads = [];
    private (long SampledMs, long TriedMs) _last = (-WindowMs, -WindowMs);
    private double _runnable;
    private bool _isShort;

    /// <summary>Returns whether threads have waited for a CPU, or one that all requests need has run, most of the time.</summary>
    public bool IsShort(long nowMs)
    {
        lock (_gate)
        {
            if (nowMs - _last.TriedMs < WindowMs || !OperatingSystem.IsLinux())
                return _isShort;
            _last.TriedMs = nowMs;
            Dictionary<string, ThreadTimes> before = _threads;
            try
            {
                _threads = Directory.EnumerateDirectories(directory).ToDictionary(path => path, Read, StringComparer.Ordinal);
            }
            catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
            {
                return _isShort; // A thread has just ended, no descriptor is free, or a sandbox hides the files.
            }

            long runNs = _threads.Max(now => now.Value.RunNs - before.GetValueOrDefault(now.Key).RunNs);
            long waitNs = _threads.Sum(now => now.Value.WaitNs - before.GetValueOrDefault(now.Key).WaitNs);
            double runnable = (runNs + (waitNs / Math.Max(1, cores / 2.0))) / 1e6 / (nowMs - _last.SampledMs);
            // Linux adds a wait only when it ends, so a starved process can have a quiet window. A peak therefore fades slowly.
            _runnable = Math.Max(Math.Min(runnable, 3), _runnable * Math.Pow(0.5, (nowMs - _last.SampledMs) / (double)WindowMs));
            _last.SampledMs = nowMs;
            // A limit lowers the demand, which must not lift that limit at once.
            return _isShort = _runnable >= (_isShort ? 0.4 : 0.8);
        }
    }

    /// <summary>Other threads, such as that of a checkpoint, delay no request while they have a core of their own.</summary>
    private ThreadTimes Read(string path)
    {
        string name = _threads.GetValueOrDefault(path).Name ?? File.ReadAllText($"{path}/comm");
        bool isNeeded = name is "replica\n" or ".NET Sockets\n" || name.StartsWith("apply", StringComparison.Ordinal);
        long[] times =
        [
            .. File.ReadAllText($"{path}/schedstat").Split(' ').Select(text => long.Parse(text, CultureInfo.InvariantCulture)),
        ];
        return new(name, isNeeded ? times[0] : 0, times[1]);
    }

    private readonly record struct ThreadTimes(string? Name, long RunNs, long WaitNs);
}
