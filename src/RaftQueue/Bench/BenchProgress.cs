using System.Diagnostics;
using RaftQueue.Output;

namespace RaftQueue.Bench;

/// <summary>Shows a progress line during a benchmark run.</summary>
internal sealed class BenchProgress(BenchTally tally, BenchOptions options)
{
    private readonly ProgressLine _line = new(TimeSpan.FromSeconds(5));
    private long _shown = Stopwatch.GetTimestamp();
    private long _jobs;

    public void Show()
    {
        TimeSpan since = Stopwatch.GetElapsedTime(_shown);
        if (!_line.IsDue)
            return;
        long jobs = options.Mode == BenchMode.Enqueue ? tally.Enqueued : tally.Acked;
        string rate = $"{(jobs - _jobs) / since.TotalSeconds:N0} /s";
        string line =
            $"{tally.Elapsed.TotalSeconds, 5:0} s"
            + (options.Mode != BenchMode.Reschedule ? $"  enqueued {tally.Enqueued:N0}" : "")
            + (options.Mode != BenchMode.Enqueue ? $"  done {tally.Acked:N0}" : "")
            + (options.Jobs is { } all ? $" of {all:N0}" : "")
            + $"  {rate}  slowest {tally.TakeSlowest().TotalMilliseconds:0} ms";
        _shown = Stopwatch.GetTimestamp();
        _jobs = jobs;
        _line.Show(line);
    }

    public void End() => _line.End();
}
