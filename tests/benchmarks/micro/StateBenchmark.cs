using System.Collections.Concurrent;
using System.Diagnostics;
using RaftQueue.Jobs;
using RaftQueue.MessagePack;
using RaftQueue.Pages;
using RaftQueue.Primitives;
using RaftQueue.Storage;
using RaftQueue.TestKit;

namespace RaftQueue.Benchmarks;

/// <summary>
/// Benchmarks the state of one shard on a real disk. It enqueues 100-byte jobs scheduled over 30 days, in batches of 1,000, while
/// background threads maintain the file and write a checkpoint for every 64 MiB of entries, as on a node. It then reopens the
/// state, reads random jobs, and leases and reschedules jobs. Pauses of the apply loop are also reported in CPU time, which other
/// load on the machine does not affect.
/// </summary>
internal sealed class StateBenchmark : IDisposable
{
    private const int Batch = 1000;
    private const long CheckpointBytes = 64L << 20;

    private readonly IDisk _disk = SystemDisk.Create();
    private readonly string _path;
    private readonly PageStoreOptions _options;
    private readonly SplitMix64 _random = new(7);
    private readonly PooledBuffer _view = new();
    private readonly JobWorkload _workload = new();
    private CheckpointFile _file;
    private PageStore _pages;
    private JobStore _jobs;
    private readonly BlockingCollection<PageStore> _evictionRequests = []; // one item per batch of pages to evict
    private readonly Thread _evicting;
    private Thread? _writing;
    private (double WallMs, double CpuMs) _longestFreeze;
    private (double WallMs, double CpuMs) _longestEntry;
    private (double WallMs, double CpuMs) _longestSettle;
    private Task _maintenance = Task.CompletedTask;
    private int _checkpoints;

    // True until two checkpoints have started. Pauses are not recorded in that time, because they include JIT compilation.
    private bool _isWarmUp;

    private StateBenchmark(string directory, int residentPages)
    {
        _disk.CreateDirectory(directory);
        _path = Path.Combine(directory, "checkpoint");
        _options = new PageStoreOptions
        {
            MaxResidentPages = residentPages,
            Microseconds = static () => (long)(ThreadTime.Ms * 1000), // CPU time, excluding waits for the disk
        };
        _file = CheckpointFile.OpenOrCreate(_disk, _path, new CheckpointOptions());
        _pages = PageStore.Create(_options, _file);
        _evicting = new Thread(Evict);
        _evicting.Start();
        _pages.AttachWriter(() => _evictionRequests.Add(_pages));
        _jobs = JobStore.Create(_pages, new ShardId(0));
    }

    public static void Run(string directory, long jobs, int residentPages)
    {
        using var benchmark = new StateBenchmark(directory, residentPages);
        benchmark.Fill(jobs);
        benchmark.Reopen();
        benchmark.ReadAtRandom(jobs, 20_000);
        benchmark.Churn(2_000);
        Meter.Report($"peak memory {Meter.PeakMiB} MiB");
    }

    /// <summary>Measures the work of purging all jobs, separately for selecting and for deleting them.</summary>
    public static void RunPurge(string directory, long jobs, int residentPages)
    {
        using var benchmark = new StateBenchmark(directory, residentPages);
        benchmark.Fill(jobs);
        benchmark.Reopen();
        benchmark.Apply(benchmark._workload.Purge());
        benchmark.TickWhile("selected", jobs, () => benchmark._jobs.JobCount == jobs);
        benchmark.TickWhile("deleted", jobs, () => benchmark._jobs.HasDueWork);
    }

    public void Dispose()
    {
        _writing?.Join();
        _maintenance.Wait();
        _evictionRequests.CompleteAdding();
        _evicting.Join();
        _evictionRequests.Dispose();
        _jobs.Dispose();
        _pages.Dispose();
        _file.Dispose();
        _view.Dispose();
        _workload.Dispose();
    }

    private void Evict()
    {
        foreach (PageStore pages in _evictionRequests.GetConsumingEnumerable())
            pages.WriteNextBatch();
    }

    private void Fill(long jobs)
    {
        var meter = new Meter();
        long bytes = 0;
        for (long done = 0; done < jobs; done += Batch)
        {
            _isWarmUp = _checkpoints < 2;
            bytes += Apply(_workload.Enqueue(Batch, isScheduled: true));
            if (bytes < CheckpointBytes || _writing is { IsAlive: true })
                continue;
            bytes = 0;
            Checkpoint();
        }

        _writing?.Join();
        Checkpoint();
        _writing!.Join();
        _maintenance.Wait();
        PageCounters pages = _pages.Counters;
        Meter.Report(
            $"{jobs} jobs in {meter.WallMs / 1000:F1} s (CPU {meter.CpuMs / 1000:F1} s), {_checkpoints} checkpoints,"
                + $" longest freeze {Text(_longestFreeze)}, longest step afterwards {Text(_longestSettle)}, "
                + $"longest entry {Text(_longestEntry)}"
        );
        Meter.Report(
            $"{(double)pages.AllocatedPages * PageStore.PageSize / jobs:F1} bytes per job, {pages.AllocatedPages} pages;"
                + $" file {_file.FileBytes >> 20} MiB "
                + $"({_file.FileBytes / (double)(pages.AllocatedPages * PageStore.PageSize):F2} of the state);"
                + $" resident {Meter.ResidentMiB} MiB; {pages}"
        );
    }

    private void Reopen()
    {
        _jobs.Dispose();
        _pages.Dispose();
        _file.Dispose();
        var meter = new Meter();
        _file = CheckpointFile.OpenOrCreate(_disk, _path, new CheckpointOptions());
        _pages = _file.Load(_options);
        _pages.AttachWriter(() => _evictionRequests.Add(_pages));
        _jobs = JobStore.Open(_pages);
        Meter.Report(
            $"opened in {meter.WallMs:F0} ms (CPU {meter.CpuMs:F0} ms), {meter.ReadBytes >> 10} KiB read,"
                + $" {_pages.Counters.ResidentPages} pages of {_pages.AllocatedPages} in memory, {_jobs.JobCount} jobs"
        );
    }

    private void ReadAtRandom(long jobs, int reads)
    {
        long before = _pages.Counters.ColdReads;
        var meter = new Meter();
        int found = 0;
        for (int i = 0; i < reads; i++)
        {
            // Convert a random record number to its slot in the job table. A page holds 502 slots, but they are numbered as if
            // it held 512.
            long record = _random.NextBelow(jobs);
            long slot = ((record / 502) << 9 | (record % 502)) + 1;
            _view.Clear();
            if (_jobs.TryWriteJob(new JobId((ulong)record + 1, new ShardId(0), slot), true, new MessagePackWriter(_view)))
                found++;
        }

        long cold = _pages.Counters.ColdReads - before;
        Meter.Report(
            $"{reads} random reads ({found} found): {cold} cold pages, {meter.CpuMs * 1000 / cold:F1} us CPU"
                + $" and {meter.WallMs * 1000 / cold:F1} us wall time per cold page, including all overhead"
        );
    }

    /// <summary>
    /// Leases the earliest jobs ahead of their due time and reschedules them to times spread over 30 days, 100 jobs per log
    /// entry.
    /// </summary>
    private void Churn(int rounds)
    {
        const int Jobs = 100;
        for (int pass = 0; pass < 3; pass++)
        {
            long cold = _pages.Counters.ColdReads;
            double leasing = 0;
            var meter = new Meter();
            double begin = ThreadTime.Ms;
            for (int round = 0; round < rounds; round++)
            {
                double lease = ThreadTime.Ms;
                Apply(_workload.Lease(Jobs));
                leasing += ThreadTime.Ms - lease;
                Apply(_workload.Reschedule());
            }

            double thousands = rounds * Jobs / 1000.0;
            cold = _pages.Counters.ColdReads - cold;
            Meter.Report(
                $"{rounds * Jobs} jobs leased ahead and rescheduled: "
                    + $"{(ThreadTime.Ms - begin) / thousands:F2} ms thread CPU per thousand,"
                    + $" {leasing / thousands:F2} for leasing, {meter.CpuMs / thousands:F2} process CPU; "
                    + $"{cold / thousands:F0} cold pages per thousand"
            );
        }
    }

    private void TickWhile(string verb, long jobs, Func<bool> condition)
    {
        (long steps, PageCounters before, double begin) = (0, _pages.Counters, ThreadTime.Ms);
        for (; condition(); steps++)
            Apply(_workload.Tick());
        PageCounters after = _pages.Counters;
        Meter.Report(
            $"{jobs} jobs {verb} in {steps} standard steps; per job {(ThreadTime.Ms - begin) * 1000 / jobs:F2} us "
                + $"thread CPU, {(double)(after.ColdReads - before.ColdReads) / jobs:F2} pages read, "
                + $"{(double)(after.EvictionWrites - before.EvictionWrites) / jobs:F2} pages written"
        );
    }

    private int Apply(byte[] entry)
    {
        Longest(ref _longestEntry, () => _workload.Apply(_jobs, entry));
        Longest(ref _longestSettle, () => _pages.CleanUpStep());
        if (_pages.NeedsMaintenance && _maintenance.IsCompleted)
            _maintenance = Task.Run(() => _pages.MaintainFile());
        return entry.Length;
    }

    private void Longest(ref (double WallMs, double CpuMs) longest, Action work)
    {
        double cpu = ThreadTime.Ms;
        long begin = Stopwatch.GetTimestamp();
        work();
        if (_isWarmUp)
            return;
        longest.WallMs = Math.Max(longest.WallMs, Stopwatch.GetElapsedTime(begin).TotalMilliseconds);
        longest.CpuMs = Math.Max(longest.CpuMs, ThreadTime.Ms - cpu);
    }

    private static string Text((double WallMs, double CpuMs) longest) => $"{longest.WallMs:F3} ms (CPU {longest.CpuMs:F3})";

    private void Checkpoint()
    {
        if (_pages.IsFrozen)
            return;
        FrozenPages? frozen = null;
        Longest(ref _longestFreeze, () => frozen = _pages.Freeze(
                new CheckpointInfo
                {
                    Index = _jobs.AppliedIndex,
                    Term = _jobs.AppliedTerm,
                    TimestampMs = _jobs.LastTimestampMs,
                    StateHash = _jobs.StateHash,
                }
            ));
        _checkpoints++;
        CheckpointWriter writer = _file.BeginWrite(frozen!);
        _writing = new Thread(() =>
        {
            while (writer.RunOnce()) { }

            writer.Commit();
        });
        _writing.Start();
    }
}
