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
/// With <c>onFull: wait</c>, enqueues wait for capacity in a full queue, in no particular order. An enqueue that times out
/// changes nothing.
/// </summary>
public sealed class FullQueueTests
{
    /// <summary>
    /// A short delay that is long enough for any command to complete, and much shorter than any request's wait time in these
    /// tests.
    /// </summary>
    private const int SoonMs = 100;
    private const long LongMs = 60_000;
    private static readonly ShardId Shard = new(0);

    private readonly SimulatedCluster _cluster = new(3, 1, seed: 61);

    public FullQueueTests()
    {
        _cluster.StartAll();
        _cluster.AwaitLeader();
        Limit(2, "wait");
        // Let every node apply the queue's size limit. Otherwise a node would forward its first enqueue to the leader instead of
        // waiting for capacity.
        _cluster.RunFor(SoonMs);
    }

    [Fact]
    public void EachEnqueueSucceedsAsCapacityIsFreed()
    {
        List<Task<CommandOutcome>> calls = [];
        for (int i = 0; i < 30; i++)
            calls.Add(Enqueue(_cluster.Nodes[i % 3], LongMs, [$"{i}"]));
        _cluster.RunFor(SoonMs);
        List<string> done = [];
        for (; done.Count < calls.Count - 2; done.AddRange(FinishJobs(_cluster.Nodes[done.Count % 3], 1)))
            Assert.Equal(done.Count + 2, calls.Count(call => call.IsCompleted));
        Assert.All(calls, call => Assert.Equal(ResultCode.Ok, call.Result.Code));
        done.AddRange(FinishJobs(_cluster.Nodes[0], 10));
        Assert.Equal(Enumerable.Range(0, calls.Count).Select(i => $"{i}").Order(), done.Order());
    }

    /// <summary>
    /// When a full queue gains capacity for one job, only a few of the waiting enqueues may compete for it, regardless of how
    /// many are waiting.
    /// </summary>
    [Fact]
    public void WaitingEnqueuesDoNotAllRetryTogether()
    {
        Await(Enqueue(_cluster.Nodes[0], 0, ["0", "1"]));
        _cluster.RunFor(SoonMs);
        long before = CommandsSent();
        List<Task<CommandOutcome>> calls =
        [
            .. Enumerable.Range(0, 1_000).Select(i => Enqueue(_cluster.Nodes[i % 3], LongMs, ["x"])),
        ];
        _cluster.RunFor(SoonMs);
        Assert.Equal(before, CommandsSent());
        for (int done = 1; done <= 5; done++)
        {
            FinishJobs(_cluster.Nodes[0], 1);
            Assert.Equal(done, calls.Count(call => call.IsCompleted));
        }

        // Each of the five rounds sends at least three commands: a lease, an ack and an enqueue.
        Assert.InRange(CommandsSent() - before, 15, 50);
    }

    [Fact]
    public void ABatchWaitsUntilAllOfItFits()
    {
        Await(Enqueue(_cluster.Nodes[0], 0, ["0", "1"]));
        Task<CommandOutcome> batch = Enqueue(_cluster.Nodes[1], LongMs, ["2", "3"]);
        _cluster.RunFor(SoonMs);
        FinishJobs(_cluster.Nodes[0], 1);
        Assert.False(batch.IsCompleted);
        FinishJobs(_cluster.Nodes[0], 1);
        Assert.True(batch.IsCompleted);
        Assert.Equal(["2", "3"], FinishJobs(_cluster.Nodes[0], 10));
    }

    [Fact]
    public void AWaitThatTimesOutIsRejectedAndChangesNothing()
    {
        Await(Enqueue(_cluster.Nodes[0], 0, ["0", "1"]));
        // Let every node learn that the queue is full. Otherwise a node would send its enqueue immediately.
        _cluster.RunFor(SoonMs);
        long before = CommandsSent();
        using var callerGone = new CancellationTokenSource();
        Task<CommandOutcome>[] calls =
        [
            .. _cluster.Nodes.Select(node => Enqueue(node, 2_000, ["x"])),
            .. _cluster.Nodes.Select(node => Enqueue(node, LongMs, ["y"], callerGone: callerGone.Token)),
        ];
        _cluster.RunFor(1_000);
        Assert.DoesNotContain(calls, call => call.IsCompleted);
        callerGone.Cancel();
        _cluster.RunFor(SoonMs);
        Assert.All(calls[3..], call => Assert.Equal(OutcomeKind.NotApplied, call.Result.Kind));
        Assert.Equal(before, CommandsSent());
        _cluster.RunFor(1_000);
        Assert.All(calls[..3], call =>
            Assert.Equal((OutcomeKind.Applied, ResultCode.QueueFull), (call.Result.Kind, call.Result.Code))
        );
        Assert.Equal(["0", "1"], FinishJobs(_cluster.Nodes[0], 10));
        Assert.Empty(FinishJobs(_cluster.Nodes[0], 10));
    }

    /// <summary>
    /// Enqueues that are waiting for capacity in a full queue must keep waiting after a leader change, whether or not the old
    /// leader is still running.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void WaitsContinueUnderANewLeader(bool isLost)
    {
        SimulatedNode leader = _cluster.AwaitLeader();
        Await(Enqueue(leader, 0, ["0", "1"]));
        List<SimulatedNode> others = _cluster.Nodes.FindAll(node => node != leader);
        List<Task<CommandOutcome>> calls = [.. others.Select(node => Enqueue(node, LongMs, ["x"]))];
        if (!isLost)
            calls.Add(Enqueue(leader, LongMs, ["x"]));
        _cluster.RunFor(SoonMs);
        if (isLost)
            _cluster.Crash(leader, CrashMode.ProcessDeath);
        else
            leader.Node!.Parts.Replica.Post(now =>
                leader.Node.Parts.Replica.Shard(Shard).Raft.TransferLeadership(others[0].Id, now / 1000)
            );
        _cluster.RunUntil(() => _cluster.Leader() is { } next && next != leader, "another node leads");
        _cluster.RunFor(SoonMs);
        Assert.DoesNotContain(calls, call => call.IsCompleted);
        for (int done = 1; done <= calls.Count; done++)
        {
            FinishJobs(others[0], 1);
            Assert.Equal(done, calls.Count(call => call.IsCompletedSuccessfully && call.Result.Code == ResultCode.Ok));
        }

        Assert.Equal(["x", "x"], FinishJobs(others[0], 10));
    }

    /// <summary>
    /// An enqueue that does not wait can take the capacity that a waiting enqueue was about to get. The waiting enqueue must then
    /// keep waiting instead of failing.
    /// </summary>
    [Fact]
    public void ARequestKeepsWaitingIfItsCapacityIsTaken()
    {
        SimulatedNode leader = _cluster.AwaitLeader();
        SimulatedNode other = _cluster.Nodes.Find(node => node != leader)!;
        int taken = 0;
        for (int afterMicroseconds = 0; afterMicroseconds < 20_000; afterMicroseconds += 1_000)
        {
            Await(Enqueue(leader, 0, ["0", "1"]));
            Task<CommandOutcome> waiting = Enqueue(other, LongMs, ["2"]);
            _cluster.RunFor(SoonMs);
            (JobId job, ulong fence, _) = TestCommands.Grants(Lease(leader, 1))[0];
            Task<CommandOutcome> ack = leader.Node!.SubmitAsync(Shard, CommandType.Ack, TestCommands.Ack(job, fence)).AsTask();
            long until = _cluster.Clock.MonotonicMicroseconds + afterMicroseconds;
            while (_cluster.Clock.MonotonicMicroseconds < until)
                _cluster.Step(until);
            Task<CommandOutcome> nonWaiting = Enqueue(leader, 0, ["x"]);
            _cluster.RunFor(SoonMs);
            Assert.True(ack.IsCompleted);
            bool isTaken = Await(nonWaiting).Code == ResultCode.Ok;
            Assert.Equal(isTaken, !waiting.IsCompleted);
            if (isTaken)
                taken++;
            FinishJobs(leader, 10);
            Assert.True(waiting.IsCompletedSuccessfully);
            Assert.Equal(ResultCode.Ok, Await(waiting).Code);
            FinishJobs(leader, 10);
        }

        Assert.InRange(taken, 1, 19);
    }

    /// <summary>
    /// An enqueue does not wait for capacity if its jobs can never fit, if it creates no new job, or if the queue's <c>onFull</c>
    /// setting is changed to reject enqueues.
    /// </summary>
    [Fact]
    public void ARequestDoesNotWaitIfWaitingCannotHelp()
    {
        Assert.Equal(ResultCode.BatchTooLarge, Await(Enqueue(_cluster.Nodes[0], LongMs, ["0", "1", "2"])).Code);
        CommandOutcome first = Await(Enqueue(_cluster.Nodes[1], LongMs, ["0", "1"], key: 7));
        // Let every node apply the first enqueue. Otherwise its retry would wait for capacity in the full queue, and would get
        // the first enqueue's result only at the end of that wait.
        _cluster.RunFor(SoonMs);
        CommandOutcome again = Await(Enqueue(_cluster.Nodes[2], LongMs, ["0", "1"], key: 7));
        Assert.True(
            CommandResultReader.TryRead(again.Result.Span, out CommandResultReader result)
                && result.Replayed
                && result.Index == first.Index
        );
        List<Task<CommandOutcome>> calls = _cluster.Nodes.ConvertAll(node => Enqueue(node, LongMs, ["x"]));
        _cluster.RunFor(SoonMs);
        Assert.DoesNotContain(calls, call => call.IsCompleted);
        Limit(2, "reject");
        _cluster.RunFor(SoonMs);
        Assert.All(calls, call => Assert.Equal(ResultCode.QueueFull, call.Result.Code));
        Limit(2, "wait");
        calls = _cluster.Nodes.ConvertAll(node => Enqueue(node, LongMs, ["x"]));
        _cluster.RunFor(SoonMs);
        Assert.DoesNotContain(calls, call => call.IsCompleted);
        Limit(5, "wait");
        _cluster.RunFor(SoonMs);
        Assert.All(calls, call => Assert.Equal(ResultCode.Ok, call.Result.Code));
    }

    /// <summary>
    /// An enqueue and its retry with the same idempotency key both wait for capacity in a full queue. Only one of them may
    /// enqueue the job, and both must get the same result.
    /// </summary>
    [Fact]
    public void ARepeatedRequestGetsTheResultOfTheFirst()
    {
        Await(Enqueue(_cluster.Nodes[0], 0, ["0", "1"]));
        Task<CommandOutcome>[] calls =
        [
            Enqueue(_cluster.Nodes[1], 1_000, ["x"], key: 9),
            Enqueue(_cluster.Nodes[2], 1_000, ["x"], key: 9),
        ];
        _cluster.RunFor(SoonMs);
        FinishJobs(_cluster.Nodes[0], 1);
        Assert.Contains(calls, call => call.IsCompleted);
        List<(bool Replayed, LogIndex Index)> results = [];
        foreach (Task<CommandOutcome> call in calls)
        {
            Assert.True(CommandResultReader.TryRead(Await(call).Result.Span, out CommandResultReader result));
            results.Add((result.Replayed, result.Index));
        }

        Assert.Equal(results[0].Index, results[1].Index);
        Assert.NotEqual(results[0].Replayed, results[1].Replayed);
        Assert.Equal(["1", "x"], FinishJobs(_cluster.Nodes[0], 10));
    }

    private long CommandsSent() =>
        _cluster.Nodes.Sum(node => (long)(node.Node!.Parts.Shared.LastRequestNumber - node.Node.Parts.Shared.FirstNumber));

    private CommandOutcome Await(Task<CommandOutcome> call) => _cluster.Await(new ValueTask<CommandOutcome>(call), "a response");

    private static Task<CommandOutcome> Enqueue(
        SimulatedNode at,
        long waitMs,
        string[] payloads,
        byte key = 0,
        CancellationToken callerGone = default
    ) => at.Node!.EnqueueAsync(Shard, [.. "work"u8], Body(payloads, key), waitMs, callerGone).AsTask();

    private static byte[] Body(string[] payloads, byte key)
    {
        using var buffer = new PooledBuffer();
        var writer = new MessagePackWriter(buffer);
        byte[] hash = [.. Enumerable.Repeat(key, CommandEnvelope.HashBytes)];
        CommandEnvelope envelope = key == 0 ? default : new CommandEnvelope { ScopedKey = hash, BodyHash = hash };
        EnqueueCommand.WriteStart(writer, envelope, "work"u8, single: false, payloads.Length);
        foreach (string payload in payloads)
            new JobSpec { PayloadKind = PayloadKind.Json, Payload = Encoding.UTF8.GetBytes(payload) }.Write(writer);
        return buffer.WrittenSpan.ToArray();
    }

    private void Limit(int maxJobs, string onFull)
    {
        using var settings = new PooledBuffer();
        var writer = new MessagePackWriter(settings);
        writer.WriteMapHeader(2);
        writer.WriteString("maxJobs"u8);
        writer.WriteInt64(maxJobs);
        writer.WriteString("onFull"u8);
        writer.WriteString(Encoding.UTF8.GetBytes(onFull));
        using var body = new PooledBuffer();
        PutQueueCommand.Write(new MessagePackWriter(body), default, "work"u8, replaceAll: true, settings.WrittenSpan);
        Assert.Equal(
            ResultCode.Ok,
            Await(_cluster.Nodes[0].Node!.SubmitAsync(Shard, CommandType.PutQueue, body.WrittenSpan).AsTask()).Code
        );
    }

    /// <summary>Finishes at most the given number of jobs, and waits until the freed capacity is available.</summary>
    private List<string> FinishJobs(SimulatedNode at, int jobs)
    {
        List<(JobId Job, ulong Fence, string Payload)> grants = TestCommands.Grants(Lease(at, jobs));
        foreach ((JobId job, ulong fence, _) in grants)
            Await(at.Node!.SubmitAsync(Shard, CommandType.Ack, TestCommands.Ack(job, fence)).AsTask());
        _cluster.RunFor(SoonMs);
        return grants.ConvertAll(grant => grant.Payload);
    }

    private CommandOutcome Lease(SimulatedNode at, int jobs) =>
        Await(at.Node!.LeaseAsync([new LeaseSegment(Shard, TestCommands.Lease("work"u8, jobs, 60_000))], 0, default).AsTask());
}
