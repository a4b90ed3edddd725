using System.Diagnostics;

namespace RaftQueue.Server.Hosting;

/// <summary>
/// Distinguishes a lack of CPU time from a wait for disks. A node that waits for a disk is idle most of the time, whereas one
/// that lacks CPU time has work that is ready to run, or is kept from running. A thread samples that, but only while the result
/// is needed. Thread-safe.
/// </summary>
/// <param name="hasWork">Returns whether work that requests depend on is ready to run.</param>
/// <param name="onCoresChanged">
/// Receives the cores that the process gets in a shortage, and infinity when the sampling ends.
/// </param>
internal sealed class CpuShortage(Func<bool> hasWork, Action<double>? onCoresChanged)
{
    private const int IntervalMs = 10;
    private const int WindowMs = 300;
    private const int SamplesPerQuestion = 200;

    private int _samplesLeft;
    private double _busyShare;
    private double _cores;
    private volatile bool _isShort;

    /// <summary>
    /// Returns whether the node has been busy for most of the last moments. A first call only starts the sampling.
    /// </summary>
    public bool IsShort()
    {
        if (Interlocked.Exchange(ref _samplesLeft, SamplesPerQuestion) == 0)
        {
            (_busyShare, _isShort) = (0, false);
            new Thread(Sample) { Name = "cpu-samples", IsBackground = true }.Start();
        }

        return _isShort;
    }

    /// <summary>Adds a sample, and returns whether the node is now short of CPU time.</summary>
    /// <param name="elapsedMs">The time since the last sample, which exceeds the interval if the process could not run.</param>
    /// <param name="cpuMs">The CPU time that the process has received since then.</param>
    internal bool Add(double elapsedMs, double cpuMs)
    {
        // Work that receives almost no CPU time, although the process may run, is blocked, for example by the read of a page.
        bool isBusy = elapsedMs >= 2 * IntervalMs || (cpuMs >= elapsedMs / 4 && hasWork());
        // A single long pause, such as a machine's migration, is no shortage.
        double weight = Math.Min(elapsedMs / WindowMs, 0.5);
        _busyShare += ((isBusy ? 1 : 0) - _busyShare) * weight;
        _cores += ((cpuMs / elapsedMs) - _cores) * weight;
        // A limit lowers the demand, which must not lift that limit at once.
        _isShort = _busyShare >= (_isShort ? 0.3 : 0.7);
        if (_isShort)
            onCoresChanged?.Invoke(_cores);
        return _isShort;
    }

    private void Sample()
    {
        (long sampledAt, TimeSpan cpu) = (Stopwatch.GetTimestamp(), Environment.CpuUsage.TotalTime);
        do
        {
            Thread.Sleep(IntervalMs);
            (long earlierAt, TimeSpan earlierCpu) = (sampledAt, cpu);
            (sampledAt, cpu) = (Stopwatch.GetTimestamp(), Environment.CpuUsage.TotalTime);
            Add(Stopwatch.GetElapsedTime(earlierAt, sampledAt).TotalMilliseconds, (cpu - earlierCpu).TotalMilliseconds);
        } while (Interlocked.Decrement(ref _samplesLeft) > 0);

        onCoresChanged?.Invoke(double.PositiveInfinity);
    }
}
