using System.Text;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests.Bulk;

internal static class BulkShard
{
    /// <summary>
    /// Creates shard 0 of a two-shard cluster. Bulk operations change only <paramref name="jobsPerEntry"/> jobs per tick, so
    /// that they span many entries.
    /// </summary>
    public static Shard Create(int jobsPerEntry)
    {
        var shard = new Shard();
        shard.Run(
            CommandType.Settings,
            Bodies.Settings(new ReplicatedSettings { Shards = 2, OperationJobsPerEntry = jobsPerEntry })
        );
        return shard;
    }

    /// <summary>Returns a queue name that belongs to the given shard in a cluster of two shards.</summary>
    public static string QueueOf(int shard, string prefix) =>
        Enumerable
            .Range(0, 100)
            .Select(i => $"{prefix}{i}")
            .First(name => QueueName.ShardOf(Encoding.UTF8.GetBytes(name), 2).Value == shard);

    /// <summary>
    /// Enqueues jobs one at a time, each into a lower storage slot than its predecessor, as can happen once slots are reused.
    /// </summary>
    public static List<JobId> EnqueueIntoReusedSlots(this Shard shard, string queue, IReadOnlyList<PlainJob> jobs)
    {
        List<JobId> fillers = shard.Enqueue("fillers", [.. jobs.Select(_ => new PlainJob { KeepMs = 0 })]);
        fillers.Reverse();
        var ids = new List<JobId>();
        foreach ((JobId filler, PlainJob job) in fillers.Zip(jobs))
        {
            shard.Run(CommandType.Cancel, Bodies.CancelOrRetry(filler));
            ids.Add(shard.Enqueue(queue, job)[0]);
        }

        Assert.Equal(ids.OrderByDescending(id => id.Slot), ids);
        return ids;
    }

    public static List<JobId> EnqueueMany(this Shard shard, string queue, int count, PlainJob? job = null) =>
        shard.Enqueue(queue, [.. Enumerable.Repeat(job ?? new PlainJob(), count)]);

    public static OperationId Begin(this Shard shard, BulkAction action, ModelFilter filter, string? to = null) =>
        shard.Accept(CommandType.Bulk, Bodies.Bulk(action, filter, to: to));

    public static OperationId Begin(this Shard shard, CommandType type, string queue) =>
        shard.Accept(type, Bodies.Operation(queue));

    public static bool IsDone(this Shard shard, OperationId operation) =>
        shard.Replica.Operation(operation)!.StartsWith("done", StringComparison.Ordinal);

    /// <summary>Applies tick commands, which only trigger due work, until no work is due, as a leader does.</summary>
    public static void FinishOperations(this Shard shard)
    {
        for (int entries = 0; shard.Store.HasDueWork; entries++)
        {
            Assert.True(entries < 100_000, "the operations never finished");
            shard.Advance(0);
        }
    }

    /// <summary>Returns the name of the job's state, or "none" if the job does not exist.</summary>
    public static string StateOf(this Shard shard, JobId job) =>
        shard.Replica.Job(job)?.Split("State = ")[1].Split(',')[0] ?? "none";

    private static OperationId Accept(this Shard shard, CommandType type, byte[] body)
    {
        shard.Run(type, body);
        return ResultText.OperationOf(type, Assert.Single(shard.Replica.Results()))!.Value;
    }
}
