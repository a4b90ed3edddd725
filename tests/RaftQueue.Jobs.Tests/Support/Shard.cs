using RaftQueue.Checkers.Model;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Tests.Support;

/// <summary>A replica with a manual clock that applies one command per entry, for scenario tests.</summary>
public sealed class Shard(Replica replica) : IDisposable
{
    private ulong _number;
    private long _index;

    public Shard()
        : this(new Replica()) { }

    public Replica Replica { get; } = replica;

    public JobStore Store => Replica.Store;

    /// <summary>Gets or sets the timestamp of the next entry, in Unix milliseconds.</summary>
    public long Now { get; set; } = 1_000_000;

    /// <summary>Gets or sets the cluster version to which the next entry raises the state.</summary>
    public byte ClusterVersion { get; set; } = ClusterVersions.Newest;

    /// <summary>Gets the job ids that the last command returned, in order.</summary>
    public List<JobId> Ids { get; } = [];

    /// <summary>Gets the lease tokens that the last command returned.</summary>
    public List<LeaseToken> Tokens { get; } = [];

    public string Run(CommandType type, byte[] body, bool single = false)
    {
        Ids.Clear();
        Tokens.Clear();
        Replica.Apply(Entries.Build(++_index, Now, [new Command(type, Replica.Local, ++_number, body)], ClusterVersion));
        return ResultText.Of(type, single, Assert.Single(Replica.Results()), Ids, Tokens);
    }

    /// <summary>Applies several commands in one entry.</summary>
    public void RunTogether(Command[] commands) => Replica.Apply(Entries.Build(++_index, Now, commands, ClusterVersion));

    /// <summary>Applies a command on behalf of a caller, or of none, and returns its result code.</summary>
    public ResultCode RunAs(PlainCaller? caller, CommandType type, byte[] body, bool single = false)
    {
        Run(type, caller?.AddTo(body) ?? body, single);
        return Assert.Single(Replica.Output.Codes);
    }

    /// <summary>Adds a secret to a token and returns its id.</summary>
    public ulong CreateToken(string name, long? expiresAtMs = null)
    {
        Assert.Equal(
            ResultCode.Ok,
            RunAs(null, CommandType.CreateToken, AccessBodies.Create(AccessBodies.Token(name, expiresAtMs)))
        );
        return Store.AccessTokens.Tokens[^1].Id;
    }

    public List<JobId> Enqueue(string queue, params PlainJob[] jobs)
    {
        Run(CommandType.Enqueue, Bodies.Enqueue(queue, single: false, jobs));
        return [.. Ids];
    }

    public List<LeaseToken> Lease(string queue, int maxJobs = 1, long? leaseMs = 1000, long pullAheadMs = 0, int prefetch = 0)
    {
        Run(CommandType.Lease, Bodies.Lease([queue], maxJobs, leaseMs, "w", pullAheadMs, prefetch: prefetch));
        return [.. Tokens];
    }

    /// <summary>Advances the clock and applies a <c>Tick</c> command, so that due timers fire.</summary>
    public void Advance(long milliseconds)
    {
        Now += milliseconds;
        Run(CommandType.Tick, Bodies.Empty());
    }

    /// <summary>Empties the outbox by confirming its messages without delivering them.</summary>
    public void DiscardMessages()
    {
        foreach (Views.ShardMessage message in Store.Messages().ToList())
            Run(CommandType.Delivered, Bodies.Delivered(message.From, null));
    }

    /// <summary>Applies the first entry of a cluster that was restored from this state.</summary>
    public void BeginRestored()
    {
        // A recovery from one directory applies entries of its own.
        _index = Store.AppliedIndex.Value;
        Replica.Apply(
            Entries.Build(++_index, Now, [new Command((CommandType)CommandFrame.RestoredMembershipType, Incarnation.None, 0, [])])
        );
    }

    public string Text(JobId id) => Replica.Job(id) ?? "none";

    public void Dispose() => Replica.Dispose();
}
