using System.Runtime.InteropServices;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Tests.Support;

/// <summary>Reads a store as job listings do.</summary>
internal static class Listings
{
    public static readonly ListedJob End = new(long.MaxValue, ulong.MaxValue, 0);

    /// <summary>Takes one step in the order of the states, from a cursor's text, and returns the jobs' sequences.</summary>
    public static (List<ulong> Jobs, string? Next, bool IsLost) Walk(
        this JobStore store,
        ModelFilter filter,
        string? cursor,
        int limit
    )
    {
        WalkPosition at = default;
        Assert.True(cursor is null || WalkPosition.TryParse(cursor, out at));
        using var views = new PooledBuffer();
        WalkStep step = store.Lists.Write(filter.Encoded(), at, JobParts.None, limit, int.MaxValue, views);
        List<ulong> jobs = [];
        for (var reader = new MessagePackReader(views.WrittenSpan); jobs.Count < step.Jobs; )
        {
            Assert.True(JobView.TryRead(ref reader, out JobView view));
            jobs.Add(view.Sequence);
        }

        return (jobs, step.Next?.ToString(), step.IsLost);
    }

    public static ulong[] Step(this JobStore store, ShardSearch search, ModelFilter filter)
    {
        using var found = new PooledBuffer();
        store.Lists.Search(search, filter.Encoded(), default, End, found);
        return [.. MemoryMarshal.Cast<byte, ListedJob>(found.WrittenSpan).ToArray().Select(job => job.Sequence)];
    }

    /// <summary>Returns the sequences and versions of the matching jobs, from a scan of all slots.</summary>
    public static HashSet<(ulong Sequence, long Version)> Scan(this JobStore store, ModelFilter filter)
    {
        using var found = new PooledBuffer();
        for (long from = long.MinValue; from != 0; )
            from = store.FindJobs(filter.Encoded(), default, End, from, found);
        HashSet<(ulong, long)> jobs = [];
        foreach (ListedJob job in MemoryMarshal.Cast<byte, ListedJob>(found.WrittenSpan))
        {
            using var encoded = new PooledBuffer();
            Assert.True(store.TryWriteJob(new JobId(job.Sequence, store.Shard, job.Slot), false, new MessagePackWriter(encoded)));
            var reader = new MessagePackReader(encoded.WrittenSpan);
            Assert.True(JobView.TryRead(ref reader, out JobView view));
            jobs.Add((job.Sequence, view.Version));
        }

        return jobs;
    }
}
