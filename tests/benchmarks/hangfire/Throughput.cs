using System.Diagnostics;
using Hangfire;

namespace RaftQueue.HangfireBurst;

public static class Throughput
{
    public const int Concurrency = 20;

    public static void DoNothing() { }

    /// <summary>Enqueues for a while, and returns jobs per second until the storage reports that all have succeeded.</summary>
    public static async Task<long> MeasureAsync(int seconds, IBackgroundJobClient jobs, JobStorage storage)
    {
        long Succeeded() => storage.GetMonitoringApi().GetStatistics().Succeeded;
        (long before, long enqueued) = (Succeeded(), 0);
        var clock = Stopwatch.StartNew();
        void Enqueue()
        {
            for (; clock.Elapsed.TotalSeconds < seconds; Interlocked.Increment(ref enqueued))
                jobs.Enqueue(() => DoNothing());
        }

        var threads = new TaskFactory(TaskCreationOptions.LongRunning, TaskContinuationOptions.None);
        await Task.WhenAll(Enumerable.Range(0, Concurrency).Select(_ => threads.StartNew(Enqueue)));
        while (Succeeded() - before < enqueued)
            await Task.Delay(100);
        return (long)(enqueued / clock.Elapsed.TotalSeconds);
    }
}
