using System.Diagnostics;
using RaftQueue.Benchmarks;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests.Costs;

/// <summary>Builds the state in which a command is most expensive, within the default request limits.</summary>
/// <param name="divisor">Reduces all counts, for a run that only compiles the code.</param>
internal sealed class CostScenario(int divisor = 1) : IDisposable
{
    public const string Queue = "q";
    public const long DayMs = 86_400_000;

    public static readonly string Megabyte = $"\"{new string('x', 1_000_000)}\"";

    /// <summary>A megabyte with as many members as possible, each of which <c>uniqueBy</c> must look at.</summary>
    public static readonly string Members = $"{{{string.Concat(Enumerable.Repeat("\"\\n\":0,", 142_000))}\"0\":1}}";

    public static readonly string[] Tags = [.. Enumerable.Range(0, 100).Select(i => $"{i:D64}")];

    public Shard Shard { get; } = NewShard();

    private static double NowMs => OperatingSystem.IsLinux() ? ThreadTime.Ms : Stopwatch.GetElapsedTime(0).TotalMilliseconds;

    public static ModelMap Map(string name, object? value) => new() { [name] = value };

    /// <summary>Returns the largest defaults. Patches can accumulate more headers than one request may have.</summary>
    public static ModelMap LargestDefaults()
    {
        string[] pairs = [.. Enumerable.Range(0, 2 * JobLimits.MaxTags).Select(i => $"{i:D31}")];
        return Map("defaults", new ModelMap { ["tags"] = Tags, ["headers"] = ModelMap.OfPairs(pairs) });
    }

    public T[] Many<T>(int count, Func<int, T> create) => [.. Enumerable.Range(0, Math.Max(2, count / divisor)).Select(create)];

    public CostScenario Run(CommandType type, params byte[][] bodies)
    {
        foreach (byte[] body in bodies)
        {
            Shard.RunTogether([new Command(type, default, 0, body)]);
            Assert.Equal(ResultCode.Ok, Assert.Single(Shard.Replica.Output.Codes));
        }

        return this;
    }

    public CostScenario Configure(ModelMap settings) => Run(CommandType.PutQueue, Bodies.PutQueue(Queue, false, settings.Write));

    public CostScenario DeriveKeys() =>
        Configure(Map("uniqueBy", Enumerable.Range(0, JobLimits.MaxUniquePointers).Select(i => $"/{i}").ToArray()))
            .Run(CommandType.PutQuota, QuotaBodies.Put("*", maxBytes: 1L << 40));

    public JobId[] Enqueue(int count, PlainJob job, string queue = Queue)
    {
        byte[] body = Bodies.Enqueue(queue, single: false, [job]);
        return Many(count, _ => Run(CommandType.Enqueue, body).Shard.Replica.Output.Created![0]);
    }

    /// <summary>Leases the jobs, which must be the next ready ones, without rendering them.</summary>
    public LeaseToken[] Lease(JobId[] jobs, string queue = Queue)
    {
        byte[] body = Bodies.Lease([queue], leaseMs: DayMs);
        return [.. jobs.Select(id => new LeaseToken(id, Run(CommandType.Lease, body).Shard.Store.Tables.Root.LastFence))];
    }

    public JobId[] Succeed(JobId[] jobs, string queue = Queue, string? result = null)
    {
        foreach (LeaseToken token in Lease(jobs, queue))
            Run(CommandType.Ack, Bodies.Ack([token], result));
        return jobs;
    }

    public JobId[] LargeResults() => Succeed(Enqueue(64, new()), result: Megabyte);

    /// <summary>Enqueues ready jobs that each have 10,000 dependencies.</summary>
    public JobId[] Joins(int count, bool isDead = false)
    {
        JobId[] parts = Enqueue(JobLimits.MaxDependencies, new() { IsDead = true }, "parts");
        JobId[] joins = Enqueue(count, new() { DependsOn = [.. parts.Select(Bodies.DependencyOn)], RunsAfterFailure = true });
        if (isDead)
            Run(CommandType.Nack, [.. Lease(joins).Select(token => Bodies.Nack([token], dead: true))]);
        return joins;
    }

    /// <summary>Lets a case prepare the state and return its command in one expression.</summary>
    public byte[] After(Action<CostScenario> prepare, byte[] body)
    {
        prepare(this);
        return body;
    }

    /// <summary>Applies a command as the node that must respond to it, and returns the processor time in milliseconds.</summary>
    public double Measure(CommandType type, byte[] body)
    {
        byte[] entry = Entries.Build(Shard.Store.AppliedIndex.Value + 1, Shard.Now, [new(type, Replica.Local, 1_000, body)]);
        double startMs = NowMs;
        Shard.Replica.Apply(entry);
        return NowMs - startMs;
    }

    public void Dispose() => Shard.Dispose();

    private static Shard NewShard()
    {
        var shard = new Shard(
            new Replica(checkReads: false)
            {
                Output = new() { Local = Replica.Local, Created = [] },
            }
        );
        shard.Run(CommandType.Settings, Bodies.Settings(new() { Shards = 1 }));
        return shard;
    }
}
