using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.MessagePack;
using static RaftQueue.Jobs.Tests.Support.MessageAndTreeBodies;

namespace RaftQueue.Jobs.Tests.LongJobs;

/// <summary>The cases that need control over single entries. The server's tests cover the rules.</summary>
public sealed class MessageAndTreeTests
{
    private const string Queue = "q";

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, 20)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void NothingStartsOrCompensatesAfterAGrowingTreeFromVersion2IsCancelled(int seed)
    {
        var random = new Random(seed);
        using var shard = new Shard { ClusterVersion = 2 };
        shard.Run(CommandType.Settings, Bodies.Settings(new() { Shards = 1, OperationJobsPerEntry = 1 }));
        JobId root = shard.Enqueue(Queue, new PlainJob())[0];
        Dictionary<JobId, int> depths = new() { [root] = 0 };
        List<LeaseToken> running = [];
        HashSet<JobId> started = [];
        while (depths.Count < 25 + seed)
            Work();

        shard.ClusterVersion = 3;
        Assert.Equal(ResultCode.Ok, shard.RunAs(null, CommandType.CancelTree, CancelTree(root)));
        for (int step = 0; shard.Store.HasDueWork; step++)
        {
            Work();
            shard.Replica.Reopen();
            if (step == seed)
                shard.BeginRestored();
            shard.Advance(1);
        }

        int jobs = depths.Count;
        Assert.Empty(shard.Lease(Queue));
        running.ForEach(CreateChildren);
        Assert.Equal(jobs, depths.Count);
        Assert.All(depths.Keys, id => Assert.Equal(JobState.Cancelled, shard.Replica.Snapshot(id)!.State));

        // No leaf finishes, so a second start of any job would be a compensation.
        void Work()
        {
            List<LeaseToken> leased = shard.Lease(Queue, maxJobs: 1 + random.Next(3), leaseMs: 3_600_000);
            Assert.All(leased, lease => Assert.True(started.Add(lease.Job)));
            running.AddRange(leased);
            if (running.FindAll(lease => depths[lease.Job] < 3) is not [_, ..] parents)
                return;
            LeaseToken parent = parents[random.Next(parents.Count)];
            running.Remove(parent);
            CreateChildren(parent);
        }

        void CreateChildren(LeaseToken parent)
        {
            shard.Run(CommandType.Release, FanOut(parent, Queue, children: 5));
            shard.Replica.Output.Created!.ForEach(child => depths[child] = depths[parent.Job] + 1);
        }
    }

    [Fact]
    public void AJobFromVersion2KeepsItsMessagesAndItsWaitInARestore()
    {
        using var shard = new Shard { ClusterVersion = 2 };
        JobId id = shard.Enqueue(Queue, new PlainJob())[0];
        LeaseToken lease = shard.Lease(Queue)[0];
        shard.ClusterVersion = 3;
        shard.Run(CommandType.SendMessage, Send(id, "1", key: "first"));
        shard.Run(CommandType.Release, AwaitMessage(lease, index: 1));
        shard.Replica.Reopen();
        shard.BeginRestored();
        shard.Run(CommandType.SendMessage, Send(id, "1", key: "first"));
        Assert.Empty(shard.Lease(Queue));
        shard.Run(CommandType.SendMessage, Send(id, "2"));
        shard.Run(CommandType.Release, StoreState(shard.Lease(Queue)[0], """{"receives":{"a":{"message":"paid","index":1}}}"""));
        shard.Run(CommandType.Ack, Bodies.Ack([Assert.Single(shard.Lease(Queue))]));
        Assert.Equal(shard.Store.Tables.Root.JobBytes, shard.Store.Tables.Root.HistoryBytes);
        shard.Advance(86_400_000);
        Assert.Equal((0, 0), (shard.Store.Tables.Root.JobBytes, shard.Store.Tables.Root.HistoryBytes));
        Assert.Equal(0, shard.Store.Tables.Jobs.Blobs.Count);
    }

    [Theory]
    [InlineData(3, null, 0)]
    [InlineData(4, null, 2)]
    [InlineData(4, """{"receives":{"a":{"index":1,"message":"p\u0061id"},"b":{"message":"paid","index":0}}}""", 0)]
    [InlineData(4, """{"receives":{"a":{"message":"paid","unfit":1,"skipped":1}}}""", 0)]
    [InlineData(4, """{"steps":{"receives":{"a":[]}},"receives":{"a":{"message":"paid","index":0,"unfit":1}}}""", 1)]
    [InlineData(4, """{"receives":{"a":{"message":"paid","timedOut":true},"b":{"message":"other","index":1}}}""", 2)]
    [InlineData(4, """{"receives":{"a":7,"b":{"message":[],"index":1},"c":{"message":"paid","index":1.5}}}""", 2)]
    [InlineData(4, """{"receives":{"\ud800":{"\ud800":1,"message":"\ud800","index":1}},"\ud800":[]}""", 2)]
    [InlineData(4, """{"receives":[{"message":"paid","index":1}]}""", 2)]
    [InlineData(4, """{"receives":{"a":""", 2)]
    [InlineData(4, "7", 2)]
    public void ASuccessWarnsOfUnreadMessages(byte version, string? state, int unread)
    {
        using var shard = new Shard { ClusterVersion = version };
        JobId id = shard.Enqueue(Queue, new PlainJob())[0];
        shard.Run(CommandType.SendMessage, Send(id));
        if (state is not null)
            shard.Run(CommandType.Release, StoreState(shard.Lease(Queue)[0], state));
        LeaseToken lease = shard.Lease(Queue)[0];
        shard.Run(CommandType.SendMessage, Send(id));
        for (int repetition = 0; repetition < 2; repetition++)
            shard.Run(CommandType.Ack, Bodies.Ack([lease], logs: [new("Done")]));

        using var log = new PooledBuffer();
        Assert.True(shard.Store.TryWriteLog(id, log));
        string count = unread == 1 ? "1 unread message" : "2 unread messages";
        string[] expected = unread == 0 ? [] : [$"warning: The job succeeded with {count}. The first is \"paid\" #{2 - unread}."];
        Assert.Equal(expected, ModelLog.Decode(log.WrittenSpan).Lines.Skip(1).Select(line => $"{line.Level}: {line.Message}"));
    }

    [Fact]
    public void AJobWithoutMessagesIsAsLargeAsInVersion2()
    {
        Assert.Equal(SizeIn(version: 2), SizeIn(version: 3));

        static (long Pages, long Bytes) SizeIn(byte version)
        {
            using var shard = new Shard { ClusterVersion = version };
            shard.Enqueue(Queue, [.. Enumerable.Repeat(new PlainJob(), 1_000)]);
            shard.Run(CommandType.Ack, Bodies.Ack(shard.Lease(Queue, maxJobs: 500)));
            return (shard.Store.Tables.Pages.AllocatedPages, shard.Store.Tables.Root.JobBytes);
        }
    }
}
