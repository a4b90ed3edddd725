using System.Runtime.InteropServices;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Pages;
using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Jobs.Tests;

/// <summary>Jobs that are not in memory are prefetched together before the first of them is read.</summary>
public sealed class PrefetchTests : IDisposable
{
    private const int Jobs = 6_000;
    private const int Many = 100;
    private const long Hour = 3_600_000;

    private readonly CountingDisk _disk;
    private readonly CheckpointFile _file;
    private readonly Shard _shard;
    private readonly SplitMix64 _random = new(5);

    public PrefetchTests()
    {
        var disk = new FakeDisk();
        disk.CreateDirectory("/data");
        _disk = new CountingDisk(disk);
        _file = CheckpointFile.OpenOrCreate(_disk, "/data/checkpoint", new CheckpointOptions());
        _shard = new Shard(new Replica(checkReads: false, residentPages: 4_000, file: _file));
        // Disable clustering by due time, so that the jobs are scattered across pages.
        _shard.Run(CommandType.Settings, Bodies.Settings(new ReplicatedSettings { HorizonMs = 0 }));
        for (int i = 0; i < Jobs; i += 1_000)
        {
            var jobs = new PlainJob[1_000];
            for (int k = 0; k < jobs.Length; k++)
                jobs[k] = new PlainJob
                {
                    Payload = $"\"{new string('x', 300)}{i + k}\"",
                    DelayMs = Hour + (_random.NextBelow(30 * 24) * Hour),
                };
            _shard.Enqueue("q", jobs);
        }
    }

    [Fact]
    public void JobsToLeaseArePrefetched()
    {
        EvictAllPages();
        Assert.Equal(Many, _shard.Lease("q", Many, leaseMs: 60_000, pullAheadMs: 60L * 24 * Hour).Count);
        AssertPrefetched(minPages: 2 * Many * 7 / 10);
    }

    [Fact]
    public void PayloadsThatAnotherNodeSendsAreNotPrefetched()
    {
        EvictAllPages();
        byte[] body = Bodies.Lease(["q"], Many, 60_000, "w", 60L * 24 * Hour);
        _shard.Replica.Apply(
            Entries.Build(
                _shard.Store.AppliedIndex.Value + 1,
                _shard.Now,
                [new Command(CommandType.Lease, new Incarnation(7), 1, body)]
            )
        );
        AssertPrefetched(minPages: Many / 2);
        // The upper bound allows for the pages of job locations, and for 32 leaves of due times.
        Assert.InRange(_shard.Replica.Pages.Counters.Prefetches, Many / 2, Many + (Jobs / 500) + 32);
    }

    [Fact]
    public void JobsToPurgeArePrefetched()
    {
        _shard.Run(CommandType.Purge, Bodies.Operation("q"));
        while (_shard.Store.JobCount == Jobs)
            _shard.Advance(0);
        EvictAllPages();
        _shard.Advance(0);
        AssertPrefetched(minPages: 50);
    }

    [Fact]
    public void APurgeSelectsScheduledJobsWithoutReadingThem()
    {
        long before = _shard.Store.ProgressCounter;
        _shard.Run(CommandType.Purge, Bodies.Operation("q"));
        _shard.Advance(0);
        Assert.Equal(before, _shard.Store.ProgressCounter);
    }

    /// <summary>The cost of purging a small, scattered queue must not depend on the size of the shard.</summary>
    [Fact]
    public void ScatteredJobsToPurgeArePrefetched()
    {
        PlainJob job = new() { Payload = $"\"{new string('x', 300)}\"", DelayMs = Hour };
        for (int i = 0; i < 300; i++)
        {
            _shard.Enqueue("few", job);
            _shard.Enqueue("q", [.. Enumerable.Repeat(job, 20)]);
        }

        EvictAllPages();
        _shard.Run(CommandType.Purge, Bodies.Operation("few"));
        _shard.Advance(0); // the first entry mostly selects the jobs; this one deletes them
        AssertPrefetched(minPages: 250);
    }

    [Fact]
    public void JobsOfABulkChangeArePrefetched()
    {
        EvictAllPages();
        var filter = new ModelFilter { Queue = "q", CreatedBefore = _shard.Now + 1 };
        _shard.Run(CommandType.Bulk, Bodies.Bulk(BulkAction.Cancel, filter));
        AssertPrefetched(minPages: Jobs / 100);
    }

    [Fact]
    public void JobsNamedByTokensArePrefetched()
    {
        List<LeaseToken> tokens = _shard.Lease("q", Many, leaseMs: 60_000, pullAheadMs: 60L * 24 * Hour);
        EvictAllPages();
        _shard.Run(CommandType.Ack, Bodies.Ack(tokens));
        Assert.True(Advised() >= Many / 2, $"only {Advised()} pages were prefetched");
        Assert.Equal(Many, Count(JobState.Succeeded));
    }

    [Fact]
    public void TheDestinationOfARescheduledJobIsPrefetched()
    {
        List<LeaseToken> tokens = _shard.Lease("q", Many, leaseMs: 60_000, pullAheadMs: 60L * 24 * Hour);
        EvictAllPages();
        _shard.Run(CommandType.Reschedule, Bodies.Reschedule(tokens[..1], delayMs: 29L * 24 * Hour));
        // Four pages are prefetched, each once: the job's location, its record, its attempt data, and the tree leaf that covers
        // its new due time.
        Assert.Equal(4, Advised());
        Assert.Equal(Jobs - Many + 1, Count(JobState.Scheduled));
    }

    /// <summary>A large state also has districts, and buffers its due times and locations in small trees.</summary>
    [Fact]
    public void ReschedulingInALargeStateRarelyWaitsForASinglePage()
    {
        var settings = new ReplicatedSettings { PagesPerDistrict = 8, LargeStatePages = 1 };
        _shard.Run(CommandType.Settings, Bodies.Settings(settings));
        ulong number = 0;
        for (int i = 0; i < 2 * Jobs / Many; i++)
            RescheduleMany();
        EvictAllPages();
        RescheduleMany();
        AssertPrefetched(minPages: Many);
        HashSet<long> announced = [.. _disk.Calls.Where(call => call.Advice is not null).Select(call => call.Offset)];
        Assert.InRange(_disk.Calls.Count(call => !announced.Contains(call.Offset)), 0, 16);

        void RescheduleMany()
        {
            Command[] commands =
            [
                .. _shard
                    .Lease("q", Many, leaseMs: 60_000, pullAheadMs: 60L * 24 * Hour)
                    .Select(token => Bodies.Reschedule([token], delayMs: Hour + (_random.NextBelow(30 * 24) * Hour)))
                    .Select(body => new Command(CommandType.Reschedule, new Incarnation(7), ++number, body)),
            ];
            _shard.RunTogether(commands);
        }
    }

    [Fact]
    public void JobsThatASearchExaminesArePrefetched()
    {
        for (int i = 0; i < 3; i++) // too many for a search through the indexes
            _shard.Enqueue("q", [.. Enumerable.Repeat(new PlainJob { Payload = "\"a needle\"" }, 1_000)]);
        EvictAllPages();
        JobFilter filter = new ModelFilter { PayloadContains = "needle" }.Encoded();
        using var found = new PooledBuffer();
        long next = 0;
        do next = _shard.Store.FindJobs(filter, default, new ListedJob(long.MaxValue, ulong.MaxValue, 0), next, found);
        while (next != 0);
        Assert.Equal(3_000, MemoryMarshal.Cast<byte, ListedJob>(found.WrittenSpan).Length);
        AssertPrefetched(minPages: Jobs / 12, minInFlight: 2);
    }

    [Fact]
    public void JobsThatBecomeDueArePrefetched()
    {
        EvictAllPages();
        _shard.Advance(60L * 24 * Hour);
        Assert.Equal(JobLimits.TimersPerEntry, Count(JobState.Ready));
        AssertPrefetched(minPages: Jobs / 100);
    }

    [Fact]
    public void JobsPastTheirRetentionArePrefetched()
    {
        _shard.Run(CommandType.Ack, Bodies.Ack(_shard.Lease("q", 500, leaseMs: 60_000, pullAheadMs: 60L * 24 * Hour)));
        EvictAllPages();
        _shard.Advance(new ReplicatedSettings().DefaultKeepMs + 1);
        Assert.Equal(0, Count(JobState.Succeeded));
        AssertPrefetched(minPages: 300);
    }

    [Fact]
    public void PagesInTheOsCacheAreReadOnce()
    {
        EvictAllPages();
        _disk.IsCached = true;
        Assert.Equal(Many, _shard.Lease("q", Many, leaseMs: 60_000, pullAheadMs: 60L * 24 * Hour).Count);
        Assert.InRange(_disk.ReadNow.Count, Many / 2, 2 * Many);
        Assert.Equal(_disk.ReadNow.Count, _disk.ReadNow.Distinct().Count());
        Assert.DoesNotContain(_disk.Calls, call => call.Advice is null && _disk.ReadNow.Contains(call.Offset));
    }

    [Fact]
    public void ResidentPagesAreNotPrefetched()
    {
        _shard.Lease("q", Many, pullAheadMs: 60L * 24 * Hour);
        Assert.Equal(0, _shard.Replica.Pages.Counters.Prefetches);
    }

    public void Dispose()
    {
        _shard.Dispose();
        _file.Dispose();
    }

    private void EvictAllPages()
    {
        _shard.Replica.Reload(_file);
        _disk.Calls.Clear();
    }

    private int Advised() => _disk.Calls.Count(call => call.Advice == DiskAdvice.ReadSoon);

    /// <summary>
    /// Asserts that at least the given number of pages were prefetched before being read, that many prefetches were in flight
    /// concurrently, and that few pages were read without a prefetch.
    /// </summary>
    private void AssertPrefetched(int minPages, int minInFlight = 10)
    {
        var pending = new HashSet<long>();
        int prefetched = 0;
        int unprefetched = 0;
        long inFlight = 0;
        foreach ((DiskAdvice? advice, long offset, _) in _disk.Calls)
        {
            if (advice is not null)
            {
                pending.Add(offset);
                continue;
            }

            bool wasPrefetched = pending.Remove(offset);
            if (!wasPrefetched)
                unprefetched++;
            else
                prefetched++;
            if (wasPrefetched)
                inFlight += pending.Count;
        }

        Assert.True(
            prefetched >= minPages,
            $"only {prefetched} of {prefetched + unprefetched} pages were prefetched before they were read"
        );
        Assert.True(
            inFlight >= minInFlight * prefetched,
            $"only {inFlight / prefetched} other prefetches were in flight on average"
        );
        Assert.True(
            unprefetched <= 22 + (prefetched / 5),
            $"{unprefetched} pages were read without a prefetch, compared with {prefetched} prefetched"
        );
    }

    private long Count(JobState state)
    {
        using var buffer = new PooledBuffer();
        Assert.True(_shard.Store.TryWriteQueue("q"u8, new MessagePackWriter(buffer)));
        var reader = new MessagePackReader(buffer.WrittenSpan);
        Assert.True(QueueView.TryRead(ref reader, out QueueView view));
        return view.CountOf(state);
    }
}
