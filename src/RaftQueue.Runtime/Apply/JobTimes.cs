using System.Diagnostics.Metrics;
using System.Text;
using RaftQueue.Jobs;

namespace RaftQueue.Runtime;

/// <summary>Records the wait and run times of jobs as process metrics.</summary>
internal static class JobTimes
{
    private static readonly Meter Meter = new("RaftQueue");
    private static readonly Histogram<double> Waited = New(
        "raftqueue.job.wait.duration",
        "Time from when a job became due until it was leased."
    );
    private static readonly Histogram<double> Ran = New(
        "raftqueue.job.run.duration",
        "Duration of an attempt, from the start of its lease to its end."
    );

    public static void Record(ApplyOutput output)
    {
        Record(Waited, output.Waited);
        Record(Ran, output.Ran);
    }

    private static Histogram<double> New(string name, string help) =>
        Meter.CreateHistogram(
            name,
            "s",
            help,
            null,
            new InstrumentAdvice<double> { HistogramBucketBoundaries = [0.01, 0.05, 0.25, 1, 5, 15, 60, 300, 1800, 7200] }
        );

    private static void Record(Histogram<double> histogram, List<(byte[] Queue, long Milliseconds)> times)
    {
        if (!histogram.Enabled)
            return;
        byte[]? labeledQueue = null;
        KeyValuePair<string, object?> label = default;
        foreach ((byte[] queue, long milliseconds) in times)
        {
            // Reuse the label if possible, because the jobs of an entry usually belong to the same queue.
            if (queue != labeledQueue)
                label = new("queue", Encoding.UTF8.GetString(queue));
            labeledQueue = queue;
            histogram.Record(milliseconds / 1000.0, label);
        }
    }
}
