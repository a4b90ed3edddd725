using System.Diagnostics;

namespace RaftQueue.Server.Hosting;

/// <summary>
/// Distinguishes a lack of CPU time from a wait for disks. A node that waits for a disk is idle most of the time, whereas one
/// that lacks CPU time always has work that is ready to run. A thread samples that, but only while the result is needed. Thread-safe.
/// </summary>
/// <param name="hasWork">Returns whether work that requests depend on is ready to run.</param>
internal sealed class CpuShortage(Func<bool> hasWork)
{
    private const int IntervalMs = 10;
    private const int WindowMs = 300;
    private const int SamplesPerQuestion = 200;

    private int _samplesLeft;
    private double _busyShare;
    private volatile bool _isShort;
    private double _cores;
    private int _threads = Environment.ProcessorCount;
    private static readonly string Knob = Environment.GetEnvironmentVariable("RQ_KNOB") ?? "";

    /// <summary>Returns whether the node has been busy for most of the last moments. A first call only starts the sampling.</summary>
    public bool IsShort()
    {
        if (Interlocked.Exchange(ref _samplesLeft, SamplesPerQuestion) == 0)
            new Thread(Sample) { Name = "cpu-samples", IsBackground = true }.Start();
        return _isShort;
    }

    /// <summary>Adds a sample, and returns whether the node is now short of CPU time.</summary>
    /// <param name="elapsedMs">The time since the last sample, which exceeds the interval if the process could not run.</param>
    /// <param name="cpuMs">The CPU time that the process has received since then.</param>
    internal bool Add(double elapsedMs, double cpuMs)
    {
        // A process that neither runs nor is kept from running is blocked, for example by the read of a page.
        bool isBlocked = cpuMs + (elapsedMs - IntervalMs) < elapsedMs / 4;
        // A single long pause, such as a machine's migration, is no shortage.
        double weight = Math.Min(elapsedMs / WindowMs, 0.5);
        _busyShare += ((hasWork() && !isBlocked ? 1 : 0) - _busyShare) * weight;
        _cores += (cpuMs / elapsedMs - _cores) * weight;
        // A limit lowers the demand, which must not lift that limit at once.
        return _isShort = _busyShare >= (_isShort ? 0.3 : 0.7);
    }

    private void Sample()
    {
        (long sampledAt, TimeSpan cpu) = (Stopwatch.GetTimestamp(), Environment.CpuUsage.TotalTime);
        long logged = 0;
        do
        {
            Thread.Sleep(IntervalMs);
            (long earlierAt, TimeSpan earlierCpu) = (sampledAt, cpu);
            (sampledAt, cpu) = (Stopwatch.GetTimestamp(), Environment.CpuUsage.TotalTime);
            Add(Stopwatch.GetElapsedTime(earlierAt, sampledAt).TotalMilliseconds, (cpu - earlierCpu).TotalMilliseconds);
            if (Knob.Contains("pool") && _isShort)
            {
                int threads = Math.Min(Math.Max(2, (int)Math.Ceiling(2 * _cores)), Environment.ProcessorCount);
                if (threads != _threads)
                {
                    ThreadPool.GetMaxThreads(out int max, out int io);
                    ThreadPool.SetMinThreads(threads, 1);
                    ThreadPool.SetMaxThreads(threads, io);
                    ThreadPool.SetMaxThreads(max, io);
                    _threads = threads;
                }
            }
            if (Knob.Contains("log") && Environment.TickCount64 - logged > 250)
            {
                logged = Environment.TickCount64;
                Console.Error.WriteLine(
                    $"CPU {DateTime.UtcNow:mm:ss.f} {_busyShare:0.00} {_isShort} cores {_cores:0.00} pool {ThreadPool.ThreadCount} {ThreadPool.PendingWorkItemCount}"
                );
            }
            if (Volatile.Read(ref _samplesLeft) == 1)
                (_busyShare, _isShort) = (0, false);
        } while (Interlocked.Decrement(ref _samplesLeft) > 0);
    }
}
