using System.Reflection;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Simulation;

namespace RaftQueue.Runtime.Tests;

/// <summary>A lease request neither waits nor gets an empty response while a job that it could lease is ready.</summary>
public sealed class ReadyJobsTests
{
    private const long AnyBytes = 8 << 20;

    /// <summary>
    /// A short delay that is long enough for any command to complete, and much shorter than any request's wait time in these
    /// tests.
    /// </summary>
    private const int SoonMs = 100;

    [Fact]
    public void AJobLeftByARequestThatAnotherQueueFilledGoesToTheNext()
    {
        var cluster = new SimulatedCluster(3, 1, seed: 51);
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        for (int afterMicroseconds = 0; afterMicroseconds < 4_000; afterMicroseconds += 100)
        {
            Task<CommandOutcome> both = Lease(leader, ["critical", "default"], maxJobs: 2, waitMs: 20_000);
            cluster.RunFor(10);
            Task<CommandOutcome> other = Lease(leader, ["default"], maxJobs: 2, waitMs: 20_000);
            cluster.RunFor(10);

            // The leader proposes the first request's lease command because of the job in "default". When applied, the command
            // may instead take the two jobs that have since arrived in "critical".
            _ = cluster.EnqueueAsync(leader, "default", "0").AsTask();
            RunForMicroseconds(cluster, afterMicroseconds);
            for (int i = 0; i < 2; i++)
                _ = cluster.EnqueueAsync(leader, "critical", "1").AsTask();
            cluster.RunFor(SoonMs);
            Assert.True(both.IsCompleted);
            bool left = !Payloads(cluster, both).Contains("0");
            Assert.Equal(left, other.IsCompleted);
            if (!left)
                cluster.Enqueue(leader, "default", "0");
            _ = Payloads(cluster, Lease(leader, ["critical"], maxJobs: 2, waitMs: 0));
            cluster.RunFor(SoonMs);
            Assert.True(other.IsCompleted);
        }
    }

    [Fact]
    public void JobsThatExceedAGrantsByteLimitGoToTheNextRequest()
    {
        var cluster = new SimulatedCluster(3, 1, seed: 52);
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        List<Task<CommandOutcome>> waiting = [];
        for (int i = 0; i < 4; i++)
            waiting.Add(Lease(leader, ["work"], maxJobs: 20, waitMs: 20_000, maxBytes: 250));
        cluster.RunFor(10);
        string payload = $"\"{new string('x', 98)}\"";
        for (int i = 0; i < 8; i++)
            _ = cluster.EnqueueAsync(leader, "work", payload).AsTask();
        cluster.RunFor(SoonMs);
        Assert.All(waiting, task => Assert.True(task.IsCompleted));
        Assert.Equal(8, waiting.Sum(task => Payloads(cluster, task).Count));
    }

    [Fact]
    public void AReplayedGrantTakesNoJobFromTheQueue()
    {
        var cluster = new SimulatedCluster(3, 1, seed: 53);
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        Task<CommandOutcome>[] keyed =
        [
            .. Enumerable.Range(0, 2).Select(_ => Lease(leader, ["work"], maxJobs: 1, waitMs: 20_000, key: 7)),
        ];
        Task<CommandOutcome> other = Lease(leader, ["work"], maxJobs: 1, waitMs: 20_000);
        cluster.RunFor(10);
        for (int i = 0; i < 2; i++)
            _ = cluster.EnqueueAsync(leader, "work", $"{i}").AsTask();
        cluster.RunFor(SoonMs);
        Assert.All(keyed, task => Assert.Equal(["0"], Payloads(cluster, task)));
        Assert.True(other.IsCompleted, "the second job must be granted");
        Assert.Equal(["1"], Payloads(cluster, other));
    }

    [Fact]
    public void ARequestIsNotEmptyJustBecauseOthersMightTakeTheJobs()
    {
        var cluster = new SimulatedCluster(3, 1, seed: 54);
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        string payload = $"\"{new string('x', 98)}\"";
        for (int i = 0; i < 3; i++)
            cluster.Enqueue(leader, "work", payload);
        cluster.AwaitSameState();
        for (int i = 0; i < 3; i++)
        {
            // The leader expects the first request to take all ready jobs, but that request's byte limit allows only one. The
            // second request must still get a job.
            Task<CommandOutcome> first = Lease(leader, ["work"], maxJobs: 20, waitMs: 0, maxBytes: 100);
            Task<CommandOutcome> second = Lease(leader, ["work"], maxJobs: 1, waitMs: 0);
            cluster.RunUntil(() => first.IsCompleted && second.IsCompleted, "both requests complete", SoonMs);
            Assert.Single(Payloads(cluster, first));
            Assert.Single(Payloads(cluster, second));
            cluster.Enqueue(leader, "work", payload);
            cluster.Enqueue(leader, "work", payload);
        }
    }

    /// <summary>
    /// A lease request spans two shards. One shard rejects it because too many requests are waiting, and the other has no job for
    /// it. The response must not claim that no job is ready.
    /// </summary>
    [Fact]
    public void AResponseIsEmptyOnlyIfEveryShardIsEmpty()
    {
        var cluster = new SimulatedCluster(3, 2, seed: 56, options => options with { MaxLeaseWaiters = 1 });
        cluster.StartAll();
        string[] names = [.. Enumerable.Range(0, 50).Select(i => $"q{i}")];
        string[] first = [.. names.Where(name => ShardOf(name) == new ShardId(0))];
        string other = names.First(name => ShardOf(name) == new ShardId(1));
        cluster.AwaitLeader(1);
        SimulatedNode leader = cluster.AwaitLeader();
        int rejected = 0;
        for (int atMicroseconds = 0; atMicroseconds < 8_000; atMicroseconds += 200)
        {
            LeaseSegment[] both =
            [
                new(new ShardId(0), Body([first[0]], 1, AnyBytes, 0)),
                new(new ShardId(1), Body([other], 1, AnyBytes, 0)),
            ];
            Task<CommandOutcome> lease = leader.Node!.LeaseAsync(both, 60, default).AsTask();
            RunForMicroseconds(cluster, atMicroseconds);
            Task<CommandOutcome> competing = Lease(leader, [first[1]], maxJobs: 1, waitMs: 90);
            cluster.RunFor(20);
            cluster.Enqueue(leader, first[0], "1");
            CommandOutcome outcome = cluster.Await(new ValueTask<CommandOutcome>(lease), "a response");
            Assert.False(
                outcome is { Kind: OutcomeKind.Applied, Code: ResultCode.Empty },
                "the response must not be empty while a job is ready"
            );
            if (outcome.Kind == OutcomeKind.NotApplied)
                rejected++;
            cluster.Await(new ValueTask<CommandOutcome>(competing), "a response");
            if (outcome.Kind == OutcomeKind.NotApplied)
                Assert.Single(Payloads(cluster, Lease(leader, [first[0]], maxJobs: 1, waitMs: 0)));
        }

        Assert.True(rejected > 0);
    }

    /// <summary>A Faktory worker sends all its requests with the cancellation token of one long-lived connection.</summary>
    [Fact]
    public void AWaitOnSeveralShardsLeavesNoCallbackOnTheCallersToken()
    {
        using var cluster = new SimulatedCluster(1, 2, seed: 56);
        cluster.StartAll();
        cluster.AwaitLeader(1);
        Node node = cluster.AwaitLeader().Node!;
        using var connection = new CancellationTokenSource();
        LeaseSegment[] both =
        [
            new(new ShardId(0), Body(["a"], 1, AnyBytes, 0)),
            new(new ShardId(1), Body(["b"], 1, AnyBytes, 0)),
        ];
        Assert.Equal(ResultCode.Empty, cluster.Await(node.LeaseAsync(both, 60, connection.Token), "a response").Code);

        // The registered callbacks have no public accessor, and the heap size would also include the other tests' objects.
        const BindingFlags AnyField = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;
        object registrations = typeof(CancellationTokenSource).GetField("_registrations", AnyField)!.GetValue(connection)!;
        Assert.Null(registrations.GetType().GetField("Callbacks", AnyField)!.GetValue(registrations));
    }

    /// <summary>
    /// A worker closes its connection just as a job is being leased to its waiting request. When the worker repeats the request
    /// with the same idempotency key, it must receive that job.
    /// </summary>
    [Fact]
    public void ARepeatedRequestGetsAGrantThatRacedWithTheCancellation()
    {
        var cluster = new SimulatedCluster(3, 1, seed: 55);
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        for (int atMicroseconds = 0; atMicroseconds < 4_000; atMicroseconds += 100)
        {
            byte key = (byte)(1 + (atMicroseconds / 100));
            using var gone = new CancellationTokenSource();
            Task<CommandOutcome> waiting = Lease(leader, ["work"], maxJobs: 1, waitMs: 20_000, key: key, gone: gone.Token);
            cluster.RunFor(10);
            Task<CommandOutcome> enqueued = cluster.EnqueueAsync(leader, "work", "1").AsTask();
            RunForMicroseconds(cluster, atMicroseconds);
            gone.Cancel();
            Task<CommandOutcome> again = Lease(leader, ["work"], maxJobs: 1, waitMs: 0, key: key);
            cluster.RunUntil(
                () => enqueued.IsCompleted && again.IsCompleted && waiting.IsCompleted,
                "all requests complete",
                SoonMs
            );
            cluster.RunFor(SoonMs);
            int granted = Payloads(cluster, again).Count;
            Assert.Equal(1 - granted, leader.Node!.Parts.Applies[0].Store.LeasableCount("work"u8));
            if (granted == 0)
                Assert.Single(Payloads(cluster, Lease(leader, ["work"], maxJobs: 1, waitMs: 0)));
        }
    }

    private static void RunForMicroseconds(SimulatedCluster cluster, long microseconds)
    {
        long until = cluster.Clock.MonotonicMicroseconds + microseconds;
        while (cluster.Clock.MonotonicMicroseconds < until)
            cluster.Step(until);
    }

    private static ShardId ShardOf(string queue) => QueueName.ShardOf(System.Text.Encoding.UTF8.GetBytes(queue), 2);

    private static List<string> Payloads(SimulatedCluster cluster, Task<CommandOutcome> lease) =>
        [.. TestCommands.Grants(cluster.Await(new ValueTask<CommandOutcome>(lease), "a lease")).Select(grant => grant.Payload)];

    private static Task<CommandOutcome> Lease(
        SimulatedNode at,
        string[] queues,
        int maxJobs,
        long waitMs,
        long maxBytes = AnyBytes,
        byte key = 0,
        CancellationToken gone = default
    ) => at.Node!.LeaseAsync([new LeaseSegment(new ShardId(0), Body(queues, maxJobs, maxBytes, key))], waitMs, gone).AsTask();

    private static byte[] Body(string[] queues, int maxJobs, long maxBytes, byte key)
    {
        using var buffer = new PooledBuffer();
        var writer = new MessagePackWriter(buffer);
        byte[] hash = [.. Enumerable.Repeat(key, CommandEnvelope.HashBytes)];
        CommandEnvelope envelope = key == 0 ? default : new CommandEnvelope { ScopedKey = hash, BodyHash = hash };
        LeaseCommand.WriteStart(writer, envelope, queues.Length);
        foreach (string queue in queues)
            writer.WriteString(queue);
        LeaseCommand.WriteEnd(writer, maxJobs, 60_000, "tester"u8, 0, maxBytes);
        return buffer.WrittenSpan.ToArray();
    }
}
