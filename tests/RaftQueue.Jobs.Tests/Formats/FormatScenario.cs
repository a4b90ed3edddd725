using System.Text;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Tests.Formats;

/// <summary>The first of two shards, in a state in which a command of every type can succeed.</summary>
internal sealed class FormatScenario : IDisposable
{
    public static readonly string Work = LocalQueue("work");
    public static readonly string Held = LocalQueue("held");
    public static readonly string Other = LocalQueue("other");
    public static readonly string Stuck = LocalQueue("stuck");
    public static readonly ReplicatedSettings Settings = new() { Shards = 2, OperationJobsPerEntry = 1 };

    /// <summary>A job with every nested record except dependencies.</summary>
    public static readonly PlainJob Rich = new()
    {
        Tags = ["a", "b"],
        Headers = ["c", "d"],
        Key = "rich",
        Retry = RetryPolicy.Default,
        TimeoutMs = 90_000,
        Group = "g",
        Limits = ["open"],
    };

    public FormatScenario()
    {
        Shard.Run(CommandType.Settings, Bodies.Settings(Settings));
        Caller = new PlainCaller(Shard.CreateToken("caller"), "work*,other*", Owner: 7);
        Shard.SetLimit("closed", concurrency: 0);
        Shard.Run(CommandType.PutSchedule, Bodies.PutSchedule("s", new PlainSchedule { EveryMs = 1000, Queue = Other }));
        Enqueue(Work, new(), new(), Rich with { Key = "taken" }, new());
        Tokens = Shard.Lease(Work, maxJobs: 2, leaseMs: 60_000);
        Dead = Enqueue(Work, new PlainJob { IsDead = true, Error = "failed" })[0];
        External = Enqueue(Work, new PlainJob { IsExternal = true, ExpireAfterMs = 60_000 })[0];
        Parent = Enqueue(Held, new PlainJob { Limits = ["closed"] })[0];
        Child = Enqueue(Held, Rich with { DependsOn = [On(Parent), On(new JobId(5, new ShardId(1), 5))] })[0];
        Enqueue(Held, new PlainJob { DependsOn = [On(Child)] }, new PlainJob { DependsOn = [On(Child)] });
        Awaiting = Assert.Single(Shard.Store.Messages());
        FillStuckQueue();
        string moved = LocalQueue("moved");
        Enqueue(moved, [.. Enumerable.Repeat(new PlainJob(), 4)]);
        Shard.Run(CommandType.Bulk, Bodies.Bulk(BulkAction.Move, new ModelFilter { Queue = moved }, to: Other));
        Move = ResultText.OperationOf(CommandType.Bulk, Shard.Replica.Results()[0])!.Value;
    }

    public Shard Shard { get; } = new();

    /// <summary>The only secret of the token "caller".</summary>
    public PlainCaller Caller { get; }

    public List<JobId> Jobs { get; } = [];

    public List<LeaseToken> Tokens { get; }

    public JobId Dead { get; }

    public JobId External { get; }

    public JobId Parent { get; }

    /// <summary>A job that has dependencies in both shards, and dependents.</summary>
    public JobId Child { get; }

    /// <summary>The undelivered subscription to the dependency in the other shard.</summary>
    public ShardMessage Awaiting { get; }

    /// <summary>A move that is still running.</summary>
    public OperationId Move { get; }

    public static Dependency On(JobId id) =>
        new()
        {
            Sequence = id.Sequence,
            Slot = id.Slot,
            Shard = id.Shard.Value,
        };

    /// <summary>Applies a command and returns its result as text.</summary>
    public string Run(CommandType type, byte[] body, bool single = false)
    {
        string result = Shard.Run(type, body, single);
        Jobs.AddRange(Shard.Replica.Output.Created!);
        return result;
    }

    /// <summary>Returns everything that can be read from the shard, after reopening it from its pages.</summary>
    public List<string?> VisibleState()
    {
        Shard.Replica.Reopen();
        using var views = new PooledBuffer();
        Shard.Store.WriteQueues([], int.MaxValue, int.MaxValue, views);
        Shard.Store.WriteLimits([], int.MaxValue, int.MaxValue, views);
        Shard.Store.WriteAccessTokens(new MessagePackWriter(views));
        Shard.Store.WriteAuditEntries(ulong.MaxValue, int.MaxValue, views);
        return
        [
            Convert.ToHexString(views.WrittenSpan),
            Shard.Store.Settings.ToString(),
            Shard.Replica.Operation(Move),
            .. Jobs.Select(Shard.Text),
            .. Shard.Replica.Schedules(),
            .. Shard.Store.Messages().Select(message => $"{message.Type} {message.From} {message.To}"),
        ];
    }

    public void Dispose() => Shard.Dispose();

    private static string LocalQueue(string prefix) =>
        Enumerable
            .Range(0, 100)
            .Select(i => $"{prefix}{i}")
            .First(name => QueueName.ShardOf(Encoding.UTF8.GetBytes(name), 2).Value == 0);

    /// <summary>Leaves a job with unread messages, a dead job that holds its group, and a successor.</summary>
    private void FillStuckQueue()
    {
        var version = new PlainJob { Key = "version", OnConflict = ConflictChoice.Replace };
        Shard.Run(CommandType.PutQueue, Bodies.PutQueue(Stuck, false, new SettingsPatch { Limits = [("onDead", "hold")] }.Write));
        Enqueue(Stuck, new(), new() { Group = "g" }, version);
        List<LeaseToken> tokens = Shard.Lease(Stuck, maxJobs: 3, leaseMs: 60_000);
        Shard.Run(CommandType.SendMessage, MessageAndTreeBodies.Send(tokens[0].Job));
        Shard.Run(CommandType.Ack, Bodies.Ack([tokens[0]]));
        Shard.Run(CommandType.Nack, Bodies.Nack([tokens[1]], dead: true));
        Enqueue(Stuck, version);
    }

    private List<JobId> Enqueue(string queue, params PlainJob[] jobs)
    {
        List<JobId> ids = Shard.Enqueue(queue, jobs);
        Jobs.AddRange(ids);
        return ids;
    }
}
