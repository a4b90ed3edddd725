using RaftQueue.Pages;
using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Jobs.Tests;

/// <summary>The bytes of pages per 100-byte job that is scheduled within 30 days, as in docs/benchmarks.md.</summary>
public sealed class JobSizeTests : IDisposable
{
    private const int Jobs = 20_000;
    private const int Batch = 100;

    private readonly PageStore _pages = PageStore.Create(new PageStoreOptions());
    private readonly JobWorkload _workload = new();
    private readonly JobStore _store;

    public JobSizeTests()
    {
        _store = JobStore.Create(_pages, new ShardId(0));
        _workload.Apply(_store, _workload.StartCluster());
        for (int done = 0; done < Jobs; done += Batch)
            _workload.Apply(_store, _workload.Enqueue(Batch, isScheduled: true));
    }

    [Fact]
    public void AScheduledJobTakesAtMost200Bytes() => AssertBytesPerJob(200);

    /// <summary>
    /// The clock advances by the mean delay while every job runs once, so the due times stay spread over the month. The bound
    /// holds throughout, because the free space in the pages rises and falls.
    /// </summary>
    [Fact]
    [Trait("Category", "Long")]
    public void AJobThatWasRescheduledManyTimesTakesAtMost260Bytes()
    {
        for (int done = 0; done < 10 * Jobs; done += Batch)
        {
            _workload.NowMs += JobWorkload.MonthMs / 2 * Batch / Jobs;
            _workload.Apply(_store, _workload.Lease(Batch));
            _workload.Apply(_store, _workload.Reschedule());
            AssertBytesPerJob(260);
        }
    }

    public void Dispose()
    {
        _store.Dispose();
        _pages.Dispose();
        _workload.Dispose();
    }

    private void AssertBytesPerJob(int maxBytes)
    {
        Assert.Equal(Jobs, _store.JobCount);
        Assert.InRange((double)_pages.AllocatedPages * PageStore.PageSize / Jobs, 100, maxBytes);
    }
}
