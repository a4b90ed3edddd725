using System.Text;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Commands;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.TestKit;

namespace RaftQueue.Jobs.Tests;

/// <summary>
/// A named limit applies to all jobs that name it, in any queue. Jobs that it holds back do not block jobs that can run.
/// </summary>
public sealed class NamedLimitTests : IDisposable
{
    private readonly Shard _shard = new();

    public void Dispose() => _shard.Dispose();

    [Fact]
    public void ConcurrencyIsLimitedAcrossQueues()
    {
        Put("stripe", new Limit(2, null));
        Enqueue("a", 2, "stripe");
        Enqueue("b", 2, "stripe");
        List<LeaseToken> first = _shard.Lease("a", maxJobs: 9);
        Assert.Equal(2, first.Count);
        Assert.Empty(_shard.Lease("b", maxJobs: 9));
        Assert.False(_shard.Store.CanLease("b"u8, 0));
        Ack(first[0]);
        Assert.True(_shard.Store.CanLease("b"u8, 0));
        Assert.Single(_shard.Lease("b", maxJobs: 9));
        Assert.Empty(_shard.Lease("b", maxJobs: 9));
    }

    [Fact]
    public void HeldBackJobsDoNotBlockOthers()
    {
        Put("customer:*", new Limit(1, null));
        List<JobId> busy = Enqueue("q", 1000, "customer:1");
        List<JobId> other = Enqueue("q", 1, "customer:2");
        List<JobId> free = _shard.Enqueue("q", new PlainJob());
        Assert.Equal([busy[0], other[0], free[0]], _shard.Lease("q", maxJobs: 9).Select(token => token.Job));
        Assert.Equal((JobReason.Limit, "customer:1"), HeldBack(busy[1]));
        Assert.Equal((JobReason.None, ""), HeldBack(other[0]));
    }

    /// <summary>Each of a job's limits must have capacity, and a freed permit goes to the first job that can use it.</summary>
    [Fact]
    public void AJobNeedsCapacityInAllItsLimits()
    {
        Put("stripe", new Limit(2, null));
        Put("customer:*", new Limit(1, null));
        JobId first = Enqueue("q", 1, "stripe", "customer:1")[0];
        JobId same = Enqueue("q", 1, "stripe", "customer:1")[0];
        JobId second = Enqueue("q", 1, "stripe", "customer:2")[0];
        JobId third = Enqueue("q", 1, "stripe", "customer:3")[0];
        List<LeaseToken> tokens = _shard.Lease("q", maxJobs: 9);
        Assert.Equal([first, second], tokens.Select(token => token.Job));
        Ack(tokens[1]);
        Assert.Equal([third], _shard.Lease("q", maxJobs: 9).Select(token => token.Job));
        Ack(tokens[0]);
        Assert.Equal([same], _shard.Lease("q", maxJobs: 9).Select(token => token.Job));
    }

    [Theory]
    [InlineData(CommandType.Ack)]
    [InlineData(CommandType.Nack)]
    [InlineData(CommandType.Release)]
    [InlineData(CommandType.Reschedule)]
    [InlineData(CommandType.Tick)]
    public void EveryLeaseReleasesItsPermit(CommandType end)
    {
        Put("one", new Limit(1, null));
        Enqueue("a", 1, "one");
        Enqueue("b", 1, "one");
        List<LeaseToken> tokens = _shard.Lease("a");
        Assert.Empty(_shard.Lease("b"));
        if (end == CommandType.Tick)
            _shard.Advance(1000);
        else
            _shard.Run(
                end,
                end switch
                {
                    CommandType.Ack => Bodies.Ack(tokens),
                    CommandType.Nack => Bodies.Nack(tokens),
                    CommandType.Release => Bodies.Release(tokens),
                    _ => Bodies.Reschedule(tokens, delayMs: 0),
                }
            );
        Assert.Single(_shard.Lease("b"));
        Assert.Empty(_shard.Lease("a"));
        if (end == CommandType.Tick)
            Assert.Contains("LeaseLost", _shard.Run(CommandType.Extend, Bodies.Extend(tokens, 1000)), StringComparison.Ordinal);
    }

    [Fact]
    public void TheRateIsLimitedAcrossQueues()
    {
        Put("api", new Limit(null, new RateLimit(10, 1000, 10)));
        Enqueue("a", 30, "api");
        Enqueue("b", 30, "api");
        int started = 0;
        for (int second = 0; second < 5; second++)
        {
            for (int i = 0; i < 10; i++)
            {
                foreach (string queue in new[] { "a", "b" })
                {
                    foreach (LeaseToken token in _shard.Lease(queue, maxJobs: 9))
                    {
                        Ack(token);
                        started++;
                    }
                }

                _shard.Advance(100);
            }

            Assert.InRange(started, 9 * (second + 1), 10 * (second + 1) + 1);
        }
    }

    [Fact]
    public void ALimitChangeAppliesToWaitingJobs()
    {
        Put("x", new Limit(0, null));
        Enqueue("q", 3, "x");
        Assert.Empty(_shard.Lease("q", maxJobs: 9));
        Put("x", new Limit(1, null));
        Assert.Single(_shard.Lease("q", maxJobs: 9));
        Put("x", null);
        Assert.Equal(2, _shard.Lease("q", maxJobs: 9).Count);
    }

    [Fact]
    public void JobsThatAreHeldBackAreListedAndPurged()
    {
        Put("x", new Limit(0, null));
        List<JobId> ids = Enqueue("q", 3, "x");
        _shard.Run(CommandType.Cancel, Bodies.CancelOrRetry(ids[0]));
        _shard.Run(CommandType.Purge, Bodies.Operation("q"));
        _shard.Advance(1);
        Assert.All(ids, id => Assert.Equal("none", _shard.Text(id)));
    }

    [Fact]
    public void UnusedLimitsFreeTheirPages()
    {
        Put("customer:*", new Limit(1, new RateLimit(10, 1000, 10)));
        _shard.Enqueue("q", new PlainJob { KeepMs = 0 });
        Ack(_shard.Lease("q")[0]);
        _shard.Advance(60_000);
        long pages = _shard.Replica.Pages.AllocatedPages;
        for (int i = 0; i < 500; i++)
        {
            Enqueue("q", 1, $"customer:{i}");
            Ack(_shard.Lease("q")[0]);
        }

        Assert.True(_shard.Replica.Pages.AllocatedPages > pages + 100);
        _shard.Advance(4_000_000);
        _shard.Advance(1);
        Assert.InRange(_shard.Replica.Pages.AllocatedPages, pages - 5, pages + 5);
    }

    /// <summary>
    /// A cluster-wide concurrency limit must hold for the jobs of two shards together. The second shard manages the limit's
    /// permits, and the test delivers the messages between the shards.
    /// </summary>
    [Fact]
    public void AClusterWideLimitHoldsAcrossShards()
    {
        string name = Enumerable
            .Range(0, 100)
            .Select(i => $"api{i}")
            .First(one => QueueName.ShardOf(Encoding.UTF8.GetBytes(one), 2).Value == 1);
        Shard[] shards = [new Shard(new Replica(shard: 0)), new Shard(new Replica(shard: 1))];
        foreach (Shard shard in shards)
        {
            shard.Run(CommandType.Settings, Bodies.Settings(new ReplicatedSettings { Shards = 2 }));
            Put(shard, name, new Limit(3, null, IsClusterWide: true));
            Enqueue(shard, "q", 20, priority: 0, [name]);
        }

        var running = new Queue<(Shard Shard, LeaseToken Token)>();
        int[] started = [0, 0];
        int peak = 0;
        for (int step = 0; step < 400 && started.Sum() < 40; step++)
        {
            int at = step % 2;
            foreach (LeaseToken token in shards[at].Lease("q", maxJobs: 9, leaseMs: 100_000))
            {
                running.Enqueue((shards[at], token));
                started[at]++;
            }

            peak = Math.Max(peak, running.Count);
            Assert.InRange(running.Count, 0, 3);
            Deliver(shards);
            foreach (Shard shard in shards)
                shard.Advance(10);
            if (step % 3 == 0 && running.TryDequeue(out var done))
                done.Shard.Run(CommandType.Ack, Bodies.Ack([done.Token]));
        }

        Assert.Equal([20, 20], started);
        Assert.Equal(3, peak);
        while (running.TryDequeue(out var done))
            done.Shard.Run(CommandType.Ack, Bodies.Ack([done.Token]));
        for (int i = 0; i < 5; i++)
        {
            Deliver(shards);
            foreach (Shard shard in shards)
                shard.Advance(1000);
        }

        Enqueue(shards[1], "q", 3, priority: 0, [name]);
        Assert.Equal(3, shards[1].Lease("q", maxJobs: 9).Count); // Every permit was returned.
        foreach (Shard shard in shards)
            shard.Dispose();
    }

    /// <summary>
    /// Every job under a cluster-wide limit must eventually run, even though the shard returns unused permits to the shard that
    /// manages the limit, the worker polls late, and the limit is set while a job is running.
    /// </summary>
    [Fact]
    public void AClusterWideLimitStarvesNoJob()
    {
        string name = Enumerable
            .Range(0, 100)
            .Select(i => $"api{i}")
            .First(one => QueueName.ShardOf(Encoding.UTF8.GetBytes(one), 2).Value == 1);
        Shard[] shards = [new Shard(new Replica(shard: 0)), new Shard(new Replica(shard: 1))];
        foreach (Shard shard in shards)
            shard.Run(CommandType.Settings, Bodies.Settings(new ReplicatedSettings { Shards = 2 }));
        for (int i = 0; i < 6; i++)
            Enqueue(shards[0], "q", 1, priority: 0, [name, $"customer:{i}"]);
        LeaseToken before = shards[0].Lease("q", leaseMs: 1_000_000)[0];
        foreach (Shard shard in shards)
            Put(shard, name, new Limit(1, null, IsClusterWide: true));
        Assert.Empty(shards[0].Lease("q"));
        shards[0].Run(CommandType.Ack, Bodies.Ack([before]));
        int done = 0;
        for (int step = 0; step < 100; step++)
        {
            Deliver(shards);
            foreach (Shard shard in shards)
                shard.Advance(step % 10 == 0 ? 4000 : 10);
            if (step % 10 == 0)
                continue;
            foreach (LeaseToken token in shards[0].Lease("q", maxJobs: 9, leaseMs: 100_000))
            {
                shards[0].Run(CommandType.Ack, Bodies.Ack([token]));
                done++;
            }
        }

        Assert.Equal(5, done);
        foreach (Shard shard in shards)
            shard.Dispose();
    }

    private static void Deliver(Shard[] shards)
    {
        foreach (Shard from in shards)
        {
            foreach (ShardMessage message in from.Store.Messages().ToList())
            {
                shards[message.To.Value].Run(message.Type, message.Body);
                from.Run(
                    CommandType.Delivered,
                    Command.Encode(
                        (in MessagePackWriter writer) =>
                            new DeliveredCommand
                            {
                                Slot = message.From.Slot,
                                Sequence = message.From.Sequence,
                                Result = [0xc0],
                            }.Write(writer)
                    )
                );
            }
        }
    }

    /// <summary>
    /// If a lease request returns fewer jobs than it asked for, its queue must have no ready job left whose limits have capacity.
    /// </summary>
    [Fact]
    public void ARequestGetsAJobWheneverItsLimitsHaveCapacity()
    {
        for (int seed = 0; seed < TestRuns.Times(60); seed++)
            RunAtRandom(seed);
    }

    private static void RunAtRandom(int seed)
    {
        using var shard = new Shard();
        var random = new Random(seed);
        string[] queues = ["a", "b", "c"];
        string[] names = ["x", "y:1", "y:2", "y:3", "free"];
        var jobs = new List<(JobId Id, string Queue, string[] Limits)>();
        var leased = new List<LeaseToken>();
        for (int step = 0; step < 300; step++)
        {
            string queue = queues[random.Next(queues.Length)];
            switch (random.Next(10))
            {
                case 0:
                    Limit? limit =
                        random.Next(4) == 0
                            ? null
                            : new Limit(random.Next(3), random.Next(3) == 0 ? new RateLimit(3, 50, 2) : null);
                    Put(
                        shard,
                        random.Next(2) == 0 ? "x"
                            : random.Next(2) == 0 ? "y:*"
                            : "y:2",
                        limit
                    );
                    break;
                case 1 or 2 or 3:
                    string[] limits = [.. names.Where(_ => random.Next(3) == 0)];
                    jobs.AddRange(
                        Enqueue(shard, queue, random.Next(1, 4), random.Next(3), limits).Select(id => (id, queue, limits))
                    );
                    break;
                case 4 when jobs.Count > 0:
                    shard.Run(CommandType.Cancel, Bodies.CancelOrRetry(jobs[random.Next(jobs.Count)].Id));
                    break;
                case 5 or 6 when leased.Count > 0:
                    LeaseToken token = leased[random.Next(leased.Count)];
                    leased.Remove(token);
                    if (random.Next(2) == 0)
                        shard.Run(CommandType.Ack, Bodies.Ack([token]));
                    else
                        shard.Run(CommandType.Release, Bodies.Release([token]));
                    break;
                case 7:
                    shard.Advance(random.Next(40));
                    break;
                default:
                    // Look for leasable jobs only after the lease request, because the request itself may reserve or free
                    // capacity under the limits.
                    int maxJobs = random.Next(1, 4);
                    List<LeaseToken> tokens = shard.Lease(queue, maxJobs, leaseMs: 100_000);
                    bool hasLeasableJob = jobs.Any(job => job.Queue == queue && IsFree(shard, job.Id));
                    Assert.True(
                        tokens.Count == maxJobs || !hasLeasableJob,
                        $"seed {seed}, step {step}: a job whose limits have capacity was not leased"
                    );
                    leased.AddRange(tokens);
                    break;
            }
        }
    }

    private static bool IsFree(Shard shard, JobId id)
    {
        using var buffer = new PooledBuffer();
        if (!shard.Store.TryWriteJob(id, withPayload: true, new MessagePackWriter(buffer)))
            return false;
        var reader = new MessagePackReader(buffer.WrittenSpan);
        Assert.True(JobView.TryRead(ref reader, out JobView job));
        return job.State == JobState.Ready && job.Reason != JobReason.Limit;
    }

    private void Put(string name, Limit? limit) => Put(_shard, name, limit);

    private static void Put(Shard shard, string name, Limit? limit) =>
        shard.Run(
            CommandType.PutLimit,
            Command.Encode(
                (in MessagePackWriter writer) => PutLimitCommand.Write(writer, default, Encoding.UTF8.GetBytes(name), limit)
            )
        );

    private void Ack(LeaseToken token) => _shard.Run(CommandType.Ack, Bodies.Ack([token]));

    private List<JobId> Enqueue(string queue, int count, params string[] limits) =>
        Enqueue(_shard, queue, count, priority: 0, limits);

    private static List<JobId> Enqueue(Shard shard, string queue, int count, int priority, string[] limits)
    {
        shard.Run(
            CommandType.Enqueue,
            Command.Encode(
                (in MessagePackWriter writer) =>
                {
                    byte[] names =
                        limits.Length == 0
                            ? []
                            : Command.Encode(
                                (in MessagePackWriter writer) =>
                                {
                                    writer.WriteArrayHeader(limits.Length);
                                    foreach (string name in limits)
                                        writer.WriteString(Encoding.UTF8.GetBytes(name));
                                }
                            );
                    EnqueueCommand.WriteStart(writer, default, Encoding.UTF8.GetBytes(queue), single: false, count);
                    for (int i = 0; i < count; i++)
                        new JobSpec
                        {
                            PayloadKind = PayloadKind.Json,
                            Payload = "1"u8,
                            Priority = priority,
                            Limits = names,
                        }.Write(writer);
                }
            )
        );
        return [.. shard.Ids];
    }

    private (JobReason, string) HeldBack(JobId id)
    {
        using var buffer = new PooledBuffer();
        Assert.True(_shard.Store.TryWriteJob(id, withPayload: true, new MessagePackWriter(buffer)));
        var reader = new MessagePackReader(buffer.WrittenSpan);
        Assert.True(JobView.TryRead(ref reader, out JobView job));
        return (job.Reason, Encoding.UTF8.GetString(job.HeldBackBy));
    }
}
