using System.Diagnostics.Metrics;

namespace RaftQueue.Storage;

/// <summary>Records the disk's latency as a process metric.</summary>
internal static class StorageMetrics
{
    private static readonly Meter Meter = new("RaftQueue");
    private static readonly Histogram<double> LogSync = Meter.CreateHistogram(
        "raftqueue.log.fsync.duration",
        "s",
        "Duration of the completed syncs of the log.",
        null,
        new InstrumentAdvice<double>
        {
            HistogramBucketBoundaries = [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10],
        }
    );

    public static void RecordLogSync(long microseconds) => LogSync.Record(microseconds / 1e6);
}
