using System.Diagnostics;

namespace RaftQueue.Server.Hosting;

/// <summary>
/// Distinguishes a lack of CPU time from a wait for disks. A node that waits for a disk is idle most of the time, whereas one
/// that lacks CPU time has work that is ready to run, or is kept from running. A thread samples that, but only while the result
/// is needed. Thread-safe.
/// </summary>
/// <param name="hasWork">Returns whether work that requests depend on is ready to run.</param>
/// <param name="onSample">Receives the result of each sample, and false when the sampling ends.</param>
/// <param name="onCoresChanged">
/// Receives the cores that the process gets in a shortage, and infinity when the sampling ends.
/// </param>
internal sealed class CpuShortage(Func<bool> hasWork, Action<bool> onSample, Action<double>? onCoresChanged)
{
    private const int IntervalMs = 10;
    private const int WindowMs = 300;
    private const int SamplesPerQuestion = 200;

    /// <summary>
    /// Time in which the process cannot run counts this many times, because all of its threads wait. A follower that forwards a
    /// flood is idle for part of the time, and must still notice the shortage before it has passed on seconds of work.
    /// </summary>
    private const double HeldDemand = 3;

    private int _samplesLeft;
    private double _demand;
    private double _cores;
    private volatile bool _isShort;

    /// <summary>
    /// Returns whether the node has lacked CPU time in the last moments. A first call only starts the sampling.
    /// </summary>
    public bool IsShort()
    {
        if (Interlocked.Exchange(ref _samplesLeft, SamplesPerQuestion) == 0)
        {
            (_demand, _isShort) = (0, false);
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
        double demand =
            elapsedMs >= 2 * IntervalMs ? HeldDemand
            : cpuMs >= elapsedMs / 4 && hasWork() ? 1
            : 0;
        // A single long pause, such as a machine's migration, is no shortage.
        double weight = Math.Min(elapsedMs / WindowMs, 0.5 / HeldDemand);
        _demand += (demand - _demand) * weight;
        _cores += ((cpuMs / elapsedMs) - _cores) * weight;
        // A limit lowers the demand, which must not lift that limit at once.
        _isShort = _demand >= (_isShort ? 0.3 : 0.7);
        onSample(_isShort);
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

        onSample(false);
        onCoresChanged?.Invoke(double.PositiveInfinity);
    }
}
