using System.Diagnostics.Metrics;

namespace RaftQueue.Storage;

/// <summary>Records the disk's latency on the given meter, or on that of the process.</summary>
internal sealed class StorageMetrics(Meter? meter)
{
    private static readonly Meter ProcessMeter = new("RaftQueue");
    private readonly Histogram<double> _logSync = (meter ?? ProcessMeter).CreateHistogram(
        "raftqueue.log.fsync.duration",
        "s",
        "Duration of the completed syncs of the log.",
        null,
        new InstrumentAdvice<double>
        {
            HistogramBucketBoundaries = [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10],
        }
    );

    public void RecordLogSync(long microseconds) => _logSync.Record(microseconds / 1e6);
}
