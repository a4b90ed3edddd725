using System.Text;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Tests.Recovery;

/// <summary>Three shards with one clock, whose messages are delivered only on request.</summary>
internal sealed class LoggedCluster : IDisposable
{
    public const int ShardCount = 3;

    public LoggedCluster(byte version = ClusterVersions.Newest, bool hasSettings = true)
    {
        Shards = [.. Enumerable.Range(0, ShardCount).Select(id => new LoggedShard((ushort)id))];
        foreach (LoggedShard shard in Shards)
            shard.RaiseVersion(Now, version);
        if (hasSettings)
            Configure();
    }

    private LoggedCluster(LoggedShard[] shards, long now) => (Shards, Now) = (shards, now);

    public LoggedShard[] Shards { get; }

    /// <summary>The current time in Unix ms. Every command takes 1 ms.</summary>
    public long Now { get; set; } = 1_000_000;

    /// <summary>The current length of each shard's log.</summary>
    public int[] Position => [.. Shards.Select(shard => shard.Entries)];

    public static string QueueIn(int shard, string prefix = "jobs") =>
        Enumerable
            .Range(0, 100)
            .Select(i => $"{prefix}{i}")
            .First(name => QueueName.ShardOf(Encoding.UTF8.GetBytes(name), ShardCount).Value == shard);

    public static PlainJob DependingOn(JobId job) =>
        new()
        {
            DependsOn =
            [
                new Dependency
                {
                    Sequence = job.Sequence,
                    Slot = job.Slot,
                    Shard = job.Shard.Value,
                },
            ],
        };

    public ResultCode Run(int shard, CommandType type, byte[] body) => Shards[shard].Run(++Now, type, body);

    public void RunEverywhere(CommandType type, byte[] body)
    {
        for (int shard = 0; shard < ShardCount; shard++)
            Assert.Equal(ResultCode.Ok, Run(shard, type, body));
    }

    /// <summary>Enqueues a job, and returns null if it is rejected.</summary>
    public JobId? TryEnqueue(int shard, PlainJob job, string prefix = "jobs") =>
        Run(shard, CommandType.Enqueue, Bodies.Enqueue(QueueIn(shard, prefix), single: false, [job])) == ResultCode.Ok
            ? Shards[shard].Ids[0] with
            {
                Shard = new ShardId((ushort)shard),
            }
            : null;

    public JobId Enqueue(int shard, PlainJob? job = null, string prefix = "jobs") =>
        Assert.NotNull(TryEnqueue(shard, job ?? new PlainJob(), prefix));

    public List<LeaseToken> Lease(int shard, int maxJobs = 1, string prefix = "jobs")
    {
        Run(shard, CommandType.Lease, Bodies.Lease([QueueIn(shard, prefix)], maxJobs, leaseMs: 600_000));
        return [.. Shards[shard].Tokens];
    }

    public JobDetails? Read(JobId job) => Shards[job.Shard.Value].Replica.Snapshot(job);

    /// <summary>Delivers a shard's oldest message, as its leader would. Returns false if none can be sent.</summary>
    public bool Deliver(int from, bool confirms = true)
    {
        if (Shards[from].Store.Messages().Take(1).ToList() is not [var message])
            return false;
        LoggedShard receiver = Shards[message.To.Value];
        if (receiver.Store.ClusterVersion < Shards[from].Store.ClusterVersion)
            return false;
        Assert.Equal(ResultCode.Ok, Run(message.To.Value, message.Type, message.Body));
        JobId? copy = message.Type is CommandType.MovedJob or CommandType.DeadLetter ? receiver.Ids.Single() : null;
        if (confirms)
            Assert.Equal(ResultCode.Ok, Run(from, CommandType.Delivered, Bodies.Delivered(message.From, copy)));
        return true;
    }

    /// <summary>Advances the clock, does all due work and delivers all messages, each of which must be accepted.</summary>
    public void Settle(long afterMs = 0)
    {
        Now += afterMs;
        RunEverywhere(CommandType.Tick, Bodies.Empty());
        while (Array.FindIndex(Shards, shard => shard.Store.HasDueWork || shard.Store.HasMessages) is >= 0 and var busy)
        {
            if (Shards[busy].Store.HasDueWork)
                Run(busy, CommandType.Tick, Bodies.Empty());
            else
                Assert.True(Deliver(busy));
        }
    }

    /// <summary>Returns the shards of a node whose logs have these lengths.</summary>
    public LoggedCluster CutAfter(params int[] entries) => new([.. Shards.Select((shard, i) => shard.CutAfter(entries[i]))], Now);

    /// <summary>Backs up and restores the shards, as if they were the only surviving copy.</summary>
    public LoggedCluster Recover()
    {
        ShardReconciliation.Run([.. Shards.Select(shard => shard.Store)], Now);
        foreach (LoggedShard shard in Shards)
            shard.Restore(Now);
        Configure();
        Settle();
        return this;
    }

    public void Dispose() => Array.ForEach(Shards, shard => shard.Dispose());

    public void Configure() =>
        RunEverywhere(CommandType.Settings, Bodies.Settings(new ReplicatedSettings { Shards = ShardCount }));
}
