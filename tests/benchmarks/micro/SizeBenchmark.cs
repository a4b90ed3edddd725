using RaftQueue.Jobs;
using RaftQueue.Pages;
using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Benchmarks;

/// <summary>
/// Prints the bytes of pages per 100-byte job, and the CPU time that applying its entries takes. The workload is that of the
/// scale benchmark, on one shard in memory. The sizes are the same in every run.
/// </summary>
internal sealed class SizeBenchmark : IDisposable
{
    private const int LoadBatch = 1000;
    private const int Batch = 100;
    private const int BatchIntervalMs = 10; // 10,000 jobs per second
    private const int RunsPerJob = 14;
    private const int FinishedJobs = 1_000_000;

    private readonly PageStore _pages = PageStore.Create(new PageStoreOptions());
    private readonly JobWorkload _workload = new();
    private readonly JobStore _jobs;
    private double _applyMs;
    private long _peakPages;

    private SizeBenchmark()
    {
        _jobs = JobStore.Create(_pages, new ShardId(0));
        _workload.Apply(_jobs, _workload.StartCluster());
    }

    public static void Run(long jobs)
    {
        using (var benchmark = new SizeBenchmark())
        {
            benchmark.Schedule(jobs);
            benchmark.Reschedule(jobs);
        }

        using (var benchmark = new SizeBenchmark())
            benchmark.Finish();
    }

    public void Dispose()
    {
        _jobs.Dispose();
        _pages.Dispose();
        _workload.Dispose();
    }

    private void Schedule(long jobs)
    {
        for (long done = 0; done < jobs; done += LoadBatch)
            Apply(_workload.Enqueue(LoadBatch, isScheduled: true));
        Report("scheduled", jobs);
    }

    private void Reschedule(long jobs)
    {
        for (long done = 0; done < jobs * RunsPerJob; done += Batch)
        {
            _workload.NowMs += BatchIntervalMs;
            Apply(_workload.Lease(Batch));
            Apply(_workload.Reschedule());
        }

        Report($"rescheduled {RunsPerJob} times on average", jobs * RunsPerJob);
    }

    private void Finish()
    {
        for (long done = 0; done < FinishedJobs; done += Batch)
        {
            _workload.NowMs += BatchIntervalMs;
            Apply(_workload.Enqueue(Batch, isScheduled: false));
            Apply(_workload.Lease(Batch));
            Apply(_workload.Ack());
        }

        Report("enqueued, leased and acked", FinishedJobs);
    }

    private void Apply(byte[] entry)
    {
        double begin = ThreadTime.Ms;
        _workload.Apply(_jobs, entry);
        _applyMs += ThreadTime.Ms - begin;
        _peakPages = Math.Max(_peakPages, _pages.AllocatedPages);
    }

    private void Report(string subject, long repetitions)
    {
        double share = (double)PageStore.PageSize / _jobs.JobCount;
        Meter.Report(
            $"{subject}: {_pages.AllocatedPages * share:F1} bytes per job (peak {_peakPages * share:F1}, {_jobs.JobCount} jobs,"
                + $" {_applyMs * 1000 / repetitions:F2} us CPU each time)"
        );
        _applyMs = 0;
    }
}
