using System.Runtime.InteropServices;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.MessagePack;
using RaftQueue.Pages;
using RaftQueue.TestKit;

namespace RaftQueue.Jobs.Tests;

/// <summary>
/// The most common listing queries must not scan all jobs. <c>ModelTests</c> verifies that they return the right jobs.
/// </summary>
public sealed class ListingTests
{
    private const int Others = 20_000;

    [Fact]
    public void FewJobsAreFoundAmongMany()
    {
        using var shard = new Shard(new Replica(checkReads: false));
        for (int i = 0; i < Others / 1_000; i++)
            shard.Enqueue("big", [.. Enumerable.Repeat(new PlainJob(), 1_000)]);
        ulong small = shard.Enqueue("small", new PlainJob())[0].Sequence;
        ulong done = shard.Enqueue("big", new PlainJob { Key = "k", Priority = 9 })[0].Sequence;
        shard.Run(CommandType.Ack, Bodies.Ack(shard.Lease("big")));
        ulong dead = shard.Enqueue("big", new PlainJob { Group = "g", Priority = 9 })[0].Sequence;
        shard.Run(CommandType.Nack, Bodies.Nack(shard.Lease("big"), dead: true));
        ulong[] group =
        [
            .. shard
                .Enqueue("big", new PlainJob { Group = "g", Priority = 9 }, new PlainJob { Group = "g" })
                .Select(id => id.Sequence),
        ];
        shard.Lease("big", leaseMs: 1_000_000);
        ulong holder = shard.Enqueue("big", new PlainJob { Key = "k" })[0].Sequence;

        Assert.Equal([small], FindInOnePass(shard, new ModelFilter { Queue = "small" }));
        Assert.Equal([done, holder], FindInOnePass(shard, new ModelFilter { Queue = "big", Key = "k" }));
        Assert.Equal([dead, .. group], FindInOnePass(shard, new ModelFilter { Queue = "big", Group = "g" }));
        Assert.Equal([dead], FindInOnePass(shard, new ModelFilter { States = [JobState.Dead] }));
        Assert.Equal([group[0]], FindInOnePass(shard, new ModelFilter { States = [JobState.Leased] }));
    }

    /// <summary>
    /// The unique key index lists only a few of the jobs that held a key in the past and merely counts the others, but a listing
    /// by that key must still find them all.
    /// </summary>
    [Fact]
    public void AFrequentlyReusedKeyFindsAllItsJobs()
    {
        using var shard = new Shard();
        var filter = new ModelFilter { Queue = "q", Key = "k" };
        for (int i = 0; i < 40; i++)
        {
            shard.Enqueue("q", new PlainJob { Key = "k", KeepMs = i % 2 == 0 ? 1_000 : 1_000_000 });
            shard.Run(CommandType.Ack, Bodies.Ack(shard.Lease("q")));
        }

        Assert.Equal(40, Find(shard, filter, out _).Length);
        shard.Advance(2_000);
        Assert.Equal(20, Find(shard, filter, out _).Length);
        shard.Advance(2_000_000);
        Assert.Empty(Find(shard, filter, out _));
        shard.Enqueue("q", new PlainJob { Key = "k" });
        Assert.Single(FindInOnePass(shard, filter));
    }

    [Fact]
    [Trait("Category", "Long")]
    public void JobsOnTheDiskAreReadAFewPagesAtATime()
    {
        using CheckpointFile file = NewFile();
        using var shard = new Shard(new Replica(checkReads: false, residentPages: 1_000, file: file));
        for (int i = 0; i < 6; i++)
        {
            shard.Enqueue("q", [.. Enumerable.Repeat(new PlainJob(), 1_000)]);
            for (int other = 0; other < 10; other++)
                shard.Enqueue("others", [.. Enumerable.Repeat(new PlainJob(), 1_000)]);
        }

        shard.Replica.Reload(file);
        Assert.Equal(6_000, Find(shard, new ModelFilter { Queue = "q" }, out int passes).Length);
        Assert.InRange(passes, 2, 10);
    }

    [Fact]
    public void QueuesOnTheDiskAreReadAFewAtATimeToo()
    {
        using CheckpointFile file = NewFile();
        using var shard = new Shard(new Replica(checkReads: false, residentPages: 1_000, file: file));
        for (int i = 0; i < 500; i++)
            shard.Enqueue($"q{i}", new PlainJob());
        shard.Replica.Reload(file);
        Assert.Equal(500, Find(shard, new ModelFilter { States = [JobState.Ready] }, out int passes).Length);
        Assert.InRange(passes, 500 / 64, 12);
    }

    private static CheckpointFile NewFile()
    {
        var disk = new FakeDisk();
        disk.CreateDirectory("/data");
        return CheckpointFile.OpenOrCreate(disk, "/data/checkpoint", new CheckpointOptions());
    }

    private static ulong[] FindInOnePass(Shard shard, ModelFilter filter)
    {
        long before = shard.Store.ProgressCounter;
        ulong[] found = Find(shard, filter, out int passes);
        Assert.Equal(1, passes);
        Assert.InRange(shard.Store.ProgressCounter - before, found.Length, 20);
        return found;
    }

    private static ulong[] Find(Shard shard, ModelFilter filter, out int passes)
    {
        using var encoded = new PooledBuffer();
        filter.Encoded().Write(new MessagePackWriter(encoded));
        using var found = new PooledBuffer();
        long from = 0;
        passes = 0;
        do
        {
            Assert.True(JobFilter.TryRead(encoded.WrittenSpan, out JobFilter read));
            from = shard.Store.FindJobs(read, default, new ListedJob(long.MaxValue, ulong.MaxValue, 0), from, found);
            passes++;
        } while (from != 0);
        return [.. MemoryMarshal.Cast<byte, ListedJob>(found.WrittenSpan).ToArray().Select(job => job.Sequence).Order()];
    }
}
