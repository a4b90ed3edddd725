using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Pages;
using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Jobs.Tests;

/// <summary>
/// Jobs that are due at about the same time are stored in the same pages, even after they have been rescheduled.
/// </summary>
public sealed class PageLocalityTests : IDisposable
{
    private const int Jobs = 6_000;
    private const int Many = 100;
    private const long Hour = 3_600_000;

    private readonly CheckpointFile _file;
    private readonly Shard _shard;
    private readonly SplitMix64 _random = new(6);

    public PageLocalityTests()
    {
        var disk = new FakeDisk();
        disk.CreateDirectory("/data");
        _file = CheckpointFile.OpenOrCreate(disk, "/data/checkpoint", new CheckpointOptions());
        _shard = new Shard(new Replica(checkReads: false, residentPages: 4_000, file: _file));
    }

    /// <summary>
    /// Because jobs are grouped into pages by due time, the 100 jobs of one lease request share a few pages. A <c>horizonMs</c>
    /// of 0 disables the grouping, so that each job can be in any page.
    /// </summary>
    [Theory]
    [InlineData(1L << 32, 10, 100)]
    [InlineData(0, 120, 250)]
    [Trait("Category", "Long")]
    public void LeasingManyJobsReadsFewPages(long horizonMs, int minPages, int maxPages)
    {
        _shard.Run(CommandType.Settings, Bodies.Settings(new ReplicatedSettings { HorizonMs = horizonMs, PagesPerDistrict = 8 }));
        for (int i = 0; i < Jobs; i += 1_000)
        {
            var jobs = new PlainJob[1_000];
            for (int k = 0; k < jobs.Length; k++)
                jobs[k] = new PlainJob { Payload = $"\"{new string('x', 300)}{i + k}\"", DelayMs = Delay() };
            _shard.Enqueue("q", jobs);
        }

        for (int i = 0; i < 2 * Jobs / Many; i++)
        {
            _shard.Now += 6 * Hour; // About one batch of jobs becomes due in this time.
            List<LeaseToken> tokens = _shard.Lease("q", Many, leaseMs: 60_000, pullAheadMs: 6 * Hour);
            foreach (LeaseToken token in tokens)
                _shard.Run(CommandType.Reschedule, Bodies.Reschedule([token], delayMs: Delay()));
        }

        Assert.InRange(PagesReadByALease(), minPages, maxPages);
    }

    /// <summary>
    /// One job in 50 dies and is retained for weeks. It must not keep its page allocated after the other jobs are removed.
    /// </summary>
    [Fact]
    [Trait("Category", "Long")]
    public void DeadJobsAreStoredTogether()
    {
        _shard.Run(CommandType.Settings, Bodies.Settings(new ReplicatedSettings { PagesPerDistrict = 8 }));
        for (int i = 0; i < Jobs; i += 1_000)
            _shard.Enqueue(
                "q",
                [
                    .. Enumerable
                        .Range(i, 1_000)
                        .Select(k => new PlainJob { Payload = $"\"{new string('x', 300)}{k}\"", DelayMs = Delay() }),
                ]
            );
        long full = _shard.Replica.Pages.AllocatedPages;
        for (int i = 0; i < Jobs / Many; i++)
        {
            List<LeaseToken> tokens = _shard.Lease("q", Many, leaseMs: 60_000, pullAheadMs: 60L * 24 * Hour);
            _shard.Run(CommandType.Nack, Bodies.Nack(tokens[..2], dead: true));
            _shard.Run(CommandType.Ack, Bodies.Ack(tokens[2..]));
        }

        for (int i = 0; i < Jobs / 1_000; i++)
            _shard.Advance(2 * Hour); // Each tick removes 1,000 jobs.
        Assert.InRange(_shard.Replica.Pages.AllocatedPages, 20, full / 10);
    }

    public void Dispose()
    {
        _shard.Dispose();
        _file.Dispose();
    }

    private long Delay() => Hour + (_random.NextBelow(30 * 24) * Hour);

    private long PagesReadByALease()
    {
        _shard.Replica.Reload(_file);
        PageCounters before = _shard.Replica.Pages.Counters;
        List<LeaseToken> tokens = _shard.Lease("q", Many, leaseMs: 60_000, pullAheadMs: 60L * 24 * Hour);
        Assert.Equal(Many, tokens.Count);
        PageCounters after = _shard.Replica.Pages.Counters;
        _shard.Run(CommandType.Reschedule, Bodies.Reschedule(tokens, delayMs: Delay()));
        return after.ColdReads - before.ColdReads;
    }
}
