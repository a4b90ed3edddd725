using System.Diagnostics.Metrics;
using System.Text;
using RaftQueue.Jobs;

namespace RaftQueue.Runtime;

/// <summary>Records the wait and run times of jobs on the given meter, or on that of the process.</summary>
internal sealed class JobTimes(Meter? meter)
{
    private static readonly Meter ProcessMeter = new("RaftQueue");
    private readonly Histogram<double> _waited = New(
        meter,
        "raftqueue.job.wait.duration",
        "Time from when a job became due until it was leased."
    );
    private readonly Histogram<double> _ran = New(
        meter,
        "raftqueue.job.run.duration",
        "Duration of an attempt, from the start of its lease to its end."
    );

    public void Record(ApplyOutput output)
    {
        Record(_waited, output.Waited);
        Record(_ran, output.Ran);
    }

    private static Histogram<double> New(Meter? meter, string name, string help) =>
        (meter ?? ProcessMeter).CreateHistogram(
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
