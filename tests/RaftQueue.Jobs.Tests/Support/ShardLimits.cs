using System.Text;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Tests.Support;

public static class ShardLimits
{
    public static void SetLimit(this Shard shard, string name, long? concurrency, RateLimit? rate = null) =>
        shard.Run(CommandType.PutLimit, Bodies.PutLimit(name, new Limit(concurrency, rate)));

    /// <summary>Sets <c>defaults.limits</c>, or removes the setting if no names are given.</summary>
    public static void SetQueueLimits(this Shard shard, string queue, params string[] names) =>
        shard.Patch(queue, new SettingsPatch { OtherDefaults = [("limits", names.Length == 0 ? null : names)] });

    public static void Patch(this Shard shard, string queue, SettingsPatch patch) =>
        shard.Run(CommandType.PutQueue, Bodies.PutQueue(queue, replaceAll: false, patch.Write));

    public static List<JobId> EnqueueLimited(this Shard shard, string queue, int count, params string[] limits) =>
        shard.Enqueue(queue, [.. Enumerable.Repeat(new PlainJob { Limits = limits }, count)]);

    /// <summary>Leases up to 100 jobs, for longer than any test runs.</summary>
    public static List<LeaseToken> LeaseAll(this Shard shard, string queue) =>
        shard.Lease(queue, maxJobs: 100, leaseMs: 10_000_000);

    public static void Ack(this Shard shard, params LeaseToken[] tokens) => shard.Run(CommandType.Ack, Bodies.Ack(tokens));

    public static long Running(this Shard shard, string limit)
    {
        using var buffer = new PooledBuffer();
        Assert.True(shard.Store.TryWriteLimit(Encoding.UTF8.GetBytes(limit), new MessagePackWriter(buffer)));
        var reader = new MessagePackReader(buffer.WrittenSpan);
        Assert.True(LimitView.TryRead(ref reader, out LimitView view));
        return view.Running;
    }

    /// <summary>Returns the name of the limit that holds the job back, or an empty string if there is none.</summary>
    public static string HeldBackBy(this Shard shard, JobId id)
    {
        using var buffer = new PooledBuffer();
        Assert.True(shard.Store.TryWriteJob(id, withPayload: true, new MessagePackWriter(buffer)));
        var reader = new MessagePackReader(buffer.WrittenSpan);
        Assert.True(JobView.TryRead(ref reader, out JobView job));
        Assert.Equal(job.HeldBackBy.IsEmpty, job.Reason != JobReason.Limit);
        return Encoding.UTF8.GetString(job.HeldBackBy);
    }
}
