using System.Text;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Commands;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Jobs.Tests.Golden;

/// <summary>Two shards with one clock, which record their logs. The caller decides when the leaders do their duties.</summary>
internal sealed class RecordedCluster(byte version) : IDisposable
{
    private readonly Replica[] _replicas = [new(checkReads: false, shard: 0), new(checkReads: false, shard: 1)];
    private byte _version = version;
    private long _term = 1;

    public List<byte[]>[] Logs { get; } =
    [
        [],
        [],
    ];

    public long Now { get; set; } = 2_000_000_000_000;

    /// <summary>The number of the last request.</summary>
    public ulong RequestNumber { get; set; }

    public static Dependency DependencyOn(JobId job) =>
        new()
        {
            Sequence = job.Sequence,
            Slot = job.Slot,
            Shard = job.Shard.Value,
        };

    public static int ShardOf(string queue) => QueueName.ShardOf(Encoding.UTF8.GetBytes(queue), GoldenFiles.Shards).Value;

    public JobStore StoreOf(int shard) => _replicas[shard].Store;

    public ScheduleView Schedule(int shard, string name) => _replicas[shard].Schedule(name);

    /// <summary>Applies an entry, and returns the encoded results of the commands from <see cref="Replica.Local"/>.</summary>
    public List<byte[]> Apply(int shard, params IReadOnlyList<Command> commands)
    {
        JobStore store = StoreOf(shard);
        byte introduced = store.ClusterVersion < _version ? _version : ClusterVersions.None;
        byte[] entry = Entries.Build(store.AppliedIndex.Next.Value, Now, commands, introduced);
        (LogReplay.HeaderOf(entry) with { Shard = store.Shard, Term = new Term(_term) }).Seal(entry);
        Logs[shard].Add(entry);
        _replicas[shard].Apply(entry);
        return _replicas[shard].Results();
    }

    public Command Request(CommandType type, byte[] body) => new(type, Replica.Local, ++RequestNumber, body);

    public byte[] Run(int shard, CommandType type, byte[] body) => Apply(shard, Request(type, body))[0];

    public byte[] Run(string queue, CommandType type, byte[] body) => Run(ShardOf(queue), type, body);

    public void RunEverywhere(CommandType type, byte[] body)
    {
        for (int shard = 0; shard < GoldenFiles.Shards; shard++)
            Run(shard, type, body);
    }

    public void PutQueue(string queue, params (string Name, object? Value)[] settings) =>
        Run(queue, CommandType.PutQueue, Bodies.PutQueue(queue, false, new SettingsPatch { Limits = [.. settings] }.Write));

    /// <summary>Enqueues a batch and returns the jobs that it created.</summary>
    public List<JobId> Enqueue(string queue, params IEnumerable<PlainJob> jobs)
    {
        Run(queue, CommandType.Enqueue, Bodies.Enqueue(queue, single: false, [.. jobs]));
        return [.. _replicas[ShardOf(queue)].Output.Created!];
    }

    public List<LeaseToken> Lease(string queue, int maxJobs, long leaseMs = 60_000, long pullAheadMs = 0, (int, int)? key = null)
    {
        List<LeaseToken> tokens = [];
        byte[] body = Bodies.Lease([queue], maxJobs, leaseMs, "worker", pullAheadMs, idempotency: key);
        ResultText.Of(CommandType.Lease, false, Run(queue, CommandType.Lease, body), tokens: tokens);
        return tokens;
    }

    /// <summary>Advances the clock, and applies one tick in each shard that has due work.</summary>
    public void Advance(long milliseconds, int percent = TickCommand.StandardPercent)
    {
        Now += milliseconds;
        for (int shard = 0; shard < GoldenFiles.Shards; shard++)
        {
            if (StoreOf(shard).NextDueMs <= Now)
                Apply(shard, new Command(CommandType.Tick, Incarnation.None, 0, Bodies.Tick(percent)));
        }
    }

    /// <summary>Advances the clock, and continues until no work is due and all messages are delivered.</summary>
    public void Settle(long milliseconds = 0)
    {
        Now += milliseconds;
        while (_replicas.Any(replica => replica.Store.NextDueMs <= Now || replica.Store.HasMessages))
        {
            Advance(0, TickCommand.MaxPercent);
            Deliver(from: 0);
            Deliver(from: 1);
        }
    }

    /// <summary>Delivers a shard's oldest messages in one entry.</summary>
    /// <param name="isConfirmed">Whether the sender records the results. Otherwise, it sends the messages again later.</param>
    public void Deliver(int from, bool isConfirmed = true, bool isReversed = false)
    {
        List<ShardMessage> messages = [.. StoreOf(from).Messages().Take(JobLimits.MaxMessagesInFlight)];
        if (messages.Count == 0)
            return;
        if (isReversed)
            messages.Reverse();
        List<Command> confirmations = [];
        foreach (IGrouping<ShardId, ShardMessage> batch in messages.GroupBy(message => message.To))
        {
            List<byte[]> results = Apply(batch.Key.Value, [.. batch.Select(message => Request(message.Type, message.Body))]);
            confirmations.AddRange(batch.Zip(results, ConfirmationOf).OfType<Command>());
        }

        if (isConfirmed && confirmations.Count > 0)
            Apply(from, confirmations);
    }

    /// <summary>Starts a new term in each shard, with an entry that raises the cluster version if it is lower.</summary>
    public void StartTerm(byte? raisedTo = null)
    {
        _version = raisedTo ?? _version;
        _term++;
        for (int shard = 0; shard < GoldenFiles.Shards; shard++)
            Apply(shard, Logs[shard].Count == 0 ? Entries.Membership() : ConsensusCommand(CommandFrame.TermStartType));
    }

    /// <summary>Continues as a cluster that was restored from a backup of the current state.</summary>
    public void Restore()
    {
        _term++;
        for (int shard = 0; shard < GoldenFiles.Shards; shard++)
        {
            _replicas[shard].Reopen();
            StoreOf(shard).SkipNumbersAfterRestore();
            Apply(shard, ConsensusCommand(CommandFrame.RestoredMembershipType));
        }
    }

    /// <summary>Appends checkpoint commands until each log's length is a multiple of a number, and returns the lengths.</summary>
    public int[] PadLogs(int multiple)
    {
        for (int shard = 0; shard < GoldenFiles.Shards; shard++)
        {
            while (Logs[shard].Count % multiple != 0)
                Run(shard, CommandType.Checkpoint, Bodies.Empty());
        }

        return Array.ConvertAll(Logs, log => log.Count);
    }

    public void Dispose() => Array.ForEach(_replicas, replica => replica.Dispose());

    private static Command ConsensusCommand(ushort type) => new((CommandType)type, Incarnation.None, 0, []);

    /// <summary>Returns the command that records a message's result in its sender, or null if it was rejected.</summary>
    private static Command? ConfirmationOf(ShardMessage message, byte[] encoded)
    {
        Assert.True(CommandResultReader.TryRead(encoded, out CommandResultReader result));
        if (result.Code != ResultCode.Ok)
            return null;
        var delivered = new DeliveredCommand { Slot = message.From.Slot, Sequence = message.From.Sequence };
        Assert.True(result.Body.TryReadRaw(out delivered.Result));
        using var body = new PooledBuffer();
        delivered.Write(new MessagePackWriter(body));
        return new Command(CommandType.Delivered, Incarnation.None, 0, body.WrittenSpan.ToArray());
    }
}
