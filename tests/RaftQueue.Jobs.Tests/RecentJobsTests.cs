using System.Runtime.InteropServices;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Tests;

/// <summary>Tests the counts of jobs that were enqueued and finished in the last hour.</summary>
public sealed class RecentJobsTests : IDisposable
{
    private const long Step = JobCounts.StepMs;

    private readonly Shard _shard = new() { Now = 1_000 * Step };

    public void Dispose() => _shard.Dispose();

    [Fact]
    public void EachIntervalCountsItsJobsAcrossAllQueues()
    {
        _shard.Enqueue("a", new PlainJob { KeepMs = 0 }, new PlainJob());
        _shard.Enqueue("b", new PlainJob());
        _shard.Now += 2 * Step;
        _shard.Run(CommandType.Ack, Bodies.Ack(_shard.Lease("a")));
        _shard.Run(CommandType.Nack, Bodies.Nack(_shard.Lease("b")));
        _shard.Lease("a", leaseMs: 1_000);
        _shard.Run(CommandType.DeleteQueue, Bodies.DeleteQueue("b", force: true));
        _shard.Advance(Step); // The lease expires.
        Assert.Equal(["3/0/0", "0/0/0", "0/1/1"], Recent(_shard.Now));
        Assert.Equal(["3/0/0", "0/0/0", "0/1/1", "0/0/1"], Recent(_shard.Now + Step));
    }

    [Fact]
    public void AnHourIsKept()
    {
        _shard.Enqueue("a", new PlainJob());
        _shard.Now += 3_600_000 - Step;
        _shard.Enqueue("a", new PlainJob(), new PlainJob());
        string[] hour = Recent(_shard.Now + Step);
        Assert.Equal((720, "1/0/0", "2/0/0"), (hour.Length, hour[0], hour[^1]));
        _shard.Now += Step;
        _shard.Enqueue("a", new PlainJob());
        hour = Recent(_shard.Now + Step);
        Assert.Equal((720, "0/0/0", "1/0/0"), (hour.Length, hour[0], hour[^1]));
        Assert.All(Recent(_shard.Now + 7_200_000), counts => Assert.Equal("0/0/0", counts));
    }

    [Fact]
    public void ARestartedNodeCountsOnlyWhatItAppliedSince()
    {
        _shard.Enqueue("a", new PlainJob());
        _shard.Replica.Reopen();
        Assert.Empty(Recent(_shard.Now + Step));
        _shard.Now += 10 * Step;
        _shard.Enqueue("a", new PlainJob());
        Assert.Equal(["1/0/0"], Recent(_shard.Now + Step));
    }

    private string[] Recent(long untilMs)
    {
        using var buffer = new PooledBuffer();
        _shard.Store.WriteRecentJobs(untilMs, buffer);
        return
        [
            .. MemoryMarshal
                .Cast<byte, JobCounts>(buffer.WrittenSpan)
                .ToArray()
                .Select(counts => $"{counts.Enqueued}/{counts.Succeeded}/{counts.Failed}"),
        ];
    }
}
