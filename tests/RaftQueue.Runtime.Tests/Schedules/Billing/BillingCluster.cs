using System.Text;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Simulation;
using RaftQueue.TestKit;

namespace RaftQueue.Runtime.Tests;

/// <summary>
/// Three nodes with two shards in virtual time, and the requests of a billing application. It sends the commands of
/// <c>ScheduleService</c> itself, because that service waits in real time.
/// </summary>
internal sealed class BillingCluster : IDisposable
{
    private long _ballot;

    public BillingCluster(int seed)
    {
        Simulation = new(3, Queues.Length, (ulong)seed, node =>
            node with
            {
                ResidentPagesPerShard = 4_096,
                CheckpointLogMiB = 1,
            }
        );
        Simulation.OmitsTimelineFromErrors = true;
        Simulation.StartAll();
    }

    /// <summary>The queue of each shard.</summary>
    public static string[] Queues { get; } =
    [
        .. Enumerable
            .Range(0, 100)
            .Select(i => $"billing-{i}")
            .DistinctBy(name => QueueName.ShardOf(Encoding.UTF8.GetBytes(name), 2))
            .OrderBy(name => QueueName.ShardOf(Encoding.UTF8.GetBytes(name), 2).Value),
    ];

    public static int[] Shards { get; } = [0, 1];

    public SimulatedCluster Simulation { get; }

    public long NowMs => Simulation.Clock.WallUnixMs;

    public static int ShardOf(Subscription subscription) => Array.IndexOf(Queues, subscription.Queue);

    public void Dispose() => Simulation.Dispose();

    public JobStore StoreOf(int shard) => Simulation.AwaitLeader(shard).Node!.Parts.Applies[shard].Store;

    /// <summary>
    /// Moves only the wall clocks, as suspending all machines does, because simulating the heartbeats of years would take hours.
    /// </summary>
    public void SleepUntil(long timeMs) => Simulation.Clock.JumpWallMs(Math.Max(0, timeMs - NowMs));

    /// <summary>Crashes a shard's leader, and restarts it when every shard has another.</summary>
    public void ReplaceLeader(int shard, CrashMode mode)
    {
        SimulatedNode leader = Simulation.AwaitLeader(shard);
        Simulation.Crash(leader, mode);
        Assert.All(Shards, each => Assert.NotSame(leader, Simulation.AwaitLeader(each)));
        Simulation.Start(leader);
    }

    /// <summary>Sends puts to the shard that holds their schedules, and returns the results without awaiting a move.</summary>
    public StoredSchedule[] Put(int holder, Subscription[] subscriptions)
    {
        AwaitMoves();
        _ballot++;
        byte[][] claims =
        [
            .. subscriptions.Select(ClaimOf).Distinct().Select(claim => Encode(to => ClaimNameCommand.Write(to, claim))),
        ];
        foreach (int shard in Shards)
            Submit(shard, CommandType.ClaimName, claims);
        byte[][] puts = [.. subscriptions.Select(each => each.ToPutCommand(ClaimOf(each)))];
        return Array.ConvertAll(Submit(holder, CommandType.PutSchedule, puts), put =>
        {
            Assert.True(CommandResultReader.TryRead(put.Result.Span, out CommandResultReader result));
            Assert.True(result.Body.TryReadRecordHeader(2, out _) && result.Body.TryReadBool(out _));
            return ReadSchedule(ref result.Body);
        });

        NameClaim ClaimOf(Subscription each) => NameClaim.Of(NameClaim.BucketOf(Encoding.UTF8.GetBytes(each.Name)), _ballot);
    }

    /// <summary>A new leader may have a message in its log that it has not applied yet.</summary>
    public void AwaitMoves()
    {
        Simulation.RunUntil(() => Shards.All(HasSentAll), "the moved schedules arrive", everyMs: 10);

        bool HasSentAll(int shard) =>
            Simulation.Leader(shard)?.Node!.Parts.Replica.Shards[shard] is { } leader
            && leader.Link.AppliedIndex == leader.Raft.LastIndex
            && !leader.Apply.Store.HasMessages;
    }

    public StoredSchedule[] SchedulesOf(int shard)
    {
        using var rows = new PooledBuffer();
        var schedules = new StoredSchedule[StoreOf(shard).WriteSchedules([], int.MaxValue, int.MaxValue, rows, [], [])];
        var reader = new MessagePackReader(rows.WrittenSpan);
        foreach (ref StoredSchedule schedule in schedules.AsSpan())
            schedule = ReadSchedule(ref reader);
        return schedules;
    }

    public void SetPaused(int shard, bool isPaused) =>
        Submit(
            shard,
            isPaused ? CommandType.Pause : CommandType.Resume,
            [TestCommands.OfQueue(Encoding.UTF8.GetBytes(Queues[shard]))]
        );

    /// <summary>Gives a shard's queue a quota that no job fits into, or deletes that quota.</summary>
    public void SetFull(int shard, bool isFull)
    {
        Submit(0, CommandType.PutQuota, [Encode(to => PutQuotaCommand.Write(to, new(Queues[shard], null, isFull ? 1 : null)))]);
        Simulation.RunUntil(() => StoreOf(shard).Quotas.IsEmpty != isFull, "the quota reaches its shard", everyMs: 10);
    }

    /// <summary>Leases and acks the ready jobs of a shard.</summary>
    public List<Bill> Collect(int shard)
    {
        byte[] lease = TestCommands.Lease(Encoding.UTF8.GetBytes(Queues[shard]), JobLimits.MaxJobsPerLease, leaseMs: 60_000);
        ValueTask<CommandOutcome> leasing = Simulation
            .AwaitLeader(shard)
            .Node!.LeaseAsync([new(new((ushort)shard), lease)], 0, default);
        CommandOutcome leased = Simulation.Await(leasing, "a lease");
        if (leased is { Kind: OutcomeKind.Applied, Code: ResultCode.Empty })
            return [];
        Assert.Equal((OutcomeKind.Applied, ResultCode.Ok), (leased.Kind, leased.Code));
        List<Bill> bills = Bill.ReadAll(leased.Result.Span);
        byte[] ack = Encode(to =>
        {
            LeaseVerbCommand.WriteStart(to, default, bills.Count);
            foreach (Bill bill in bills)
                new AckItem { Lease = bill.Lease }.Write(to);
        });
        Submit(shard, CommandType.Ack, [ack]);
        return bills;
    }

    private static byte[] Encode(Action<MessagePackWriter> write)
    {
        using var body = new PooledBuffer();
        write(new MessagePackWriter(body));
        return body.WrittenSpan.ToArray();
    }

    private static StoredSchedule ReadSchedule(scoped ref MessagePackReader reader)
    {
        Assert.True(ScheduleView.TryRead(ref reader, out ScheduleView view));
        long? nextMs = view.Times is [long first, ..] ? first : null;
        bool hasEnded = (nextMs ?? view.KnownThroughMs + 1) >= view.Spec.EndAtMs;
        return new(hasEnded ? null : nextMs, hasEnded, view.Error.IsQuotaExceeded() && view.ErrorAtMs >= nextMs);
    }

    /// <summary>Sends commands concurrently, all of which must succeed.</summary>
    private CommandOutcome[] Submit(int shard, CommandType type, byte[][] commands)
    {
        List<CommandOutcome> outcomes = [];
        foreach (byte[][] chunk in commands.Chunk(1_000))
        {
            Node leader = Simulation.AwaitLeader(shard).Node!;
            Task<CommandOutcome>[] sent = Array.ConvertAll(chunk, body =>
                leader.SubmitAsync(new((ushort)shard), type, body).AsTask()
            );
            outcomes.AddRange(Simulation.Await(new ValueTask<CommandOutcome[]>(Task.WhenAll(sent)), $"{type}"));
        }

        Assert.All(outcomes, outcome =>
            Assert.Equal((type, OutcomeKind.Applied, ResultCode.Ok), (type, outcome.Kind, outcome.Code))
        );
        return [.. outcomes];
    }

    /// <param name="NextMs">The first stored time, if it is before the end.</param>
    /// <param name="IsPostponed">Whether a quota has refused the run of that time.</param>
    internal readonly record struct StoredSchedule(long? NextMs, bool HasEnded, bool IsPostponed);
}
